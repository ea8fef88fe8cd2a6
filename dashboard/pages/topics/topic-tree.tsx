import type { JSX } from 'preact';
import type { TopicTreeRow } from '../../../src/admin/questions/topics.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText, plainText } from '../../parts/foreign-text.js';
import { List, useList } from '../../parts/list.js';
import { duration, rate, sizeRate } from '../../parts/numbers.js';
import { Bar } from '../../parts/usage.js';
import { linkTo, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { containing, QueryFilter } from '../clients/query-filter.js';

const AGAIN_MS = 3000;

export interface TopicsTabProps {
  readonly tenant: string;
  readonly query: URLSearchParams;
}

/** One level of the topic tree at a time, the busiest branch first. */
export function TopicTree({ tenant, query }: TopicsTabProps): JSX.Element {
  const prefix = query.get('prefix') ?? '';
  const match = containing(query, 'match');
  const sort = query.get('sort') ?? 'messagesRate';
  const list = useList('topic-list', { tenant, prefix, match, sort }, AGAIN_MS);
  const highest = Math.max(0, ...(list.value?.items ?? []).map(({ messagesRate }) => messagesRate));
  const levelLink = (to: string): string => linkTo(['topics'], { ...Object.fromEntries(query), prefix: to });
  const isCut = list.value !== null && 'isCut' in list.value && list.value.isCut === true;
  const nameOf = ({ topic, isTopic, hasChildren, isStream }: TopicTreeRow): JSX.Element => {
    const name = <ForeignText of={match === '' ? topic.slice(topic.lastIndexOf('/') + 1) : topic} lengthMax={80} />;
    const topicLink = linkTo(['topics', tenant, topic]);
    return (
      <>
        <a class={hasChildren ? 'id branch' : 'id leaf'} href={hasChildren ? levelLink(`${topic}/`) : topicLink}>
          {name}
          {hasChildren && '/'}
        </a>{' '}
        {isStream && <span class="badge plain kafka">{t.topics.stream}</span>}{' '}
        {isTopic && hasChildren && <a href={topicLink}>{t.topics.openTopic}</a>}
      </>
    );
  };
  return (
    <>
      {isCut && <p class="notice warning">{t.topics.isCut}</p>}
      <List
        list={list}
        caption={t.topics.tree}
        filters={
          <>
            <QueryFilter query={query} name="match" label={t.topics.contains} />
            {prefix !== '' && <Path prefix={prefix} linkOf={levelLink} />}
          </>
        }
        empty={match + prefix === '' ? <Empty title={t.topics.none} examples={['mqtt-publish', 'kafka-produce']} /> : t.words.noMatch}
        keyOf={({ topic }) => topic}
        sort={sort}
        onSort={(word) => replaceQuery({ sort: word })}
        columns={[
          { name: t.topics.topic, sort: 'name', cell: nameOf },
          {
            name: t.topics.share,
            isExtra: true,
            cell: ({ topic, messagesRate }) => <Bar label={t.topics.shareOf(plainText(topic, 80))} share={messagesRate / highest} />,
          },
          { name: t.topics.messages, sort: 'messagesRate', isNumber: true, cell: ({ messagesRate }) => rate(messagesRate) },
          { name: t.topics.bytes, sort: 'bytesRate', isNumber: true, cell: ({ bytesRate }) => sizeRate(bytesRate) },
          { name: t.topics.last, sort: 'lastAtMs', isNumber: true, isExtra: true, cell: ({ lastAtMs }) => agoText(lastAtMs) },
        ]}
      />
    </>
  );
}

/** @param atMs 0 if it is unknown. */
export function agoText(atMs: number): string {
  return atMs === 0 ? duration(null) : t.parts.ago(duration(Math.max(1, Math.round((Date.now() - atMs) / 1000)) * 1000));
}

function Path({ prefix, linkOf }: { readonly prefix: string; readonly linkOf: (prefix: string) => string }): JSX.Element {
  const levels = prefix.split('/').slice(0, -1);
  return (
    <nav class="topic-path" aria-label={t.topics.path}>
      <a href={linkOf('')}>{t.topics.all}</a>
      {levels.map((level, depth) => {
        const to = `${levels.slice(0, depth + 1).join('/')}/`;
        return (
          <a key={to} href={linkOf(to)} aria-current={to === prefix}>
            <ForeignText of={level} lengthMax={40} />
          </a>
        );
      })}
    </nav>
  );
}
