import type { JSX } from 'preact';
import type { ConsumerPage } from '../../../src/admin/questions/consumers.js';
import type { Answered } from '../../api/use-answer.js';
import { Badge, ProtocolBadge } from '../../parts/badge.js';
import { linkToCause } from '../../parts/causes.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, duration } from '../../parts/numbers.js';
import { Box, Silent } from '../../parts/page.js';
import type { Stat } from '../../parts/stats.js';
import { Table } from '../../parts/table.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ageText, BLOCKED_MS_MIN, ConsumerLink, keyOfConsumer, lagText } from '../consumers/consumer-cells.js';

export function lagStat(consumers: ConsumerPage | null): Stat {
  return {
    label: t.overview.lag,
    value: `${consumers?.isTotalLowerBound ? '≥ ' : ''}${count(consumers?.totalLag)}`,
    about: ageText(consumers) || t.overview.lagAbout,
    link: linkToCause('consumers'),
  };
}

/** The consumers with the most unread messages, over all protocols. */
export function LaggingConsumers({ consumers: { value, problem } }: { readonly consumers: Answered<ConsumerPage> }): JSX.Element {
  return (
    <Box title={t.overview.behind} side={<a href={linkToCause('consumers')}>{t.overview.allConsumers}</a>}>
      <ProblemNotice problem={problem} />
      <Silent of={value} />
      <Table
        caption={t.overview.behind}
        rows={value?.items.filter(({ lag }) => lag > 0) ?? null}
        keyOf={keyOfConsumer}
        empty={ageText(value) || t.overview.behindNobody}
        columns={[
          {
            name: t.overview.consumer,
            cell: (row) => (
              <>
                <ConsumerLink of={row} />{' '}
                {(row.blockedMs ?? 0) >= BLOCKED_MS_MIN && (
                  <a href={linkTo(['transactions'])}>
                    <Badge tone="warning">{t.consumers.blocked}</Badge>
                  </a>
                )}
              </>
            ),
          },
          { name: t.words.protocol, isExtra: true, cell: ({ protocol }) => <ProtocolBadge protocol={protocol} /> },
          { name: t.overview.messagesBehind, isNumber: true, cell: lagText },
          { name: t.overview.timeBehind, isNumber: true, cell: ({ lagMs }) => duration(lagMs) },
        ]}
      />
    </Box>
  );
}
