import type { JSX } from 'preact';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { FilterField } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { moment } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import { capitalized } from '../../parts/prose.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';

const AGAIN_MS = 5000;
const RECORD_LENGTH_MAX = 4000;
const FAILURES = ['refused', 'failed'];

/** Who did what to which object, and the outcome. A change has two records in the log, and one row here. */
export function AuditPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const list = useList('audit-list', { match }, AGAIN_MS);
  const value = list.value && { ...list.value, items: list.value.items.filter(({ entry }) => !entry.isRepeat) };
  return (
    <Page title={t.audit.title} about={t.audit.about}>
      <List
        list={{ ...list, value }}
        caption={t.audit.title}
        filters={<FilterField label={t.audit.match} value={match} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={match === '' ? t.audit.none : t.words.noMatch}
        keyOf={({ seq }) => String(seq)}
        columns={[
          { name: t.words.time, cell: ({ atMs }) => <span class="number">{moment(atMs)}</span> },
          { name: t.audit.who, isWide: true, cell: ({ entry }) => <Author of={entry.who} /> },
          { name: t.audit.what, cell: ({ action }) => capitalized(action) },
          { name: t.audit.object, isWide: true, cell: ({ entry }) => entry.about && <ForeignText of={entry.about} lengthMax={200} /> },
          { name: t.audit.outcome, cell: ({ result }) => <Outcome of={result} /> },
          {
            name: t.audit.record,
            isActions: true,
            isExtra: true,
            cell: ({ event, fields }) => (
              <details class="record">
                <summary>{t.audit.record}</summary>
                <pre>
                  <ForeignText of={JSON.stringify({ event, ...fields }, null, 2)} hasLines lengthMax={RECORD_LENGTH_MAX} />
                </pre>
              </details>
            ),
          },
        ]}
      />
    </Page>
  );
}

/** `http 10.0.0.7 as ann` is shown as the name, followed by where the request came from. */
function Author({ of }: { readonly of: string }): JSX.Element {
  if (of === '') return <span class="quiet">{t.audit.unknownAuthor}</span>;
  const [, from, name] = /^((?:http|grpc) \S+) as (.+)$/s.exec(of) ?? [];
  if (name === undefined) return <ForeignText of={of} lengthMax={200} />;
  return (
    <>
      <ForeignText of={name} lengthMax={60} />{' '}
      <span class="quiet">
        <ForeignText of={from} />
      </span>
    </>
  );
}

/** `refused: wrong password` is shown as a badge and its reason. */
function Outcome({ of }: { readonly of: string }): JSX.Element {
  const [, word, reason] = /^([\w-]*):? ?(.*)$/s.exec(of) ?? [];
  return (
    <>
      <Badge tone={FAILURES.includes(word) ? 'bad' : word === 'done' ? 'good' : 'plain'}>{capitalized(word.replaceAll('-', ' '))}</Badge>{' '}
      {reason !== '' && <ForeignText of={reason} />}
    </>
  );
}
