import type { JSX } from 'preact';
import type { DropRow, OverviewPage } from '../../../src/admin/questions/overview.js';
import { Badge } from '../../parts/badge.js';
import { type Cause, CauseLinks } from '../../parts/causes.js';
import { count, moment, rate } from '../../parts/numbers.js';
import { Box, State, type Tone } from '../../parts/page.js';
import { capitalized, Prose } from '../../parts/prose.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

/** A reason stays marked for this long, so that occasional drops are not missed between two looks. */
const RECENT_MS = 15_000;

/** Reasons that are not listed here lead to the clients with the most refused publishes, or with the most drops. */
const CAUSES: Readonly<Record<string, readonly Cause[]>> = {
  'queue-full': ['dropping', 'consumers'],
  'size-limit': ['consumers', 'streams'],
  'receiver-denied': ['dropping', 'rules'],
  'publisher-denied': ['refused', 'rules'],
  'not-stored': ['streams', 'cluster'],
  'link-full': ['busiest'],
  'session-ended': ['consumers'],
  'retained-full': ['topics'],
  'group-empty': ['consumers'],
  'in-doubt': ['consumers', 'cluster'],
  'no-subscriber': ['topics'],
  unroutable: ['exchanges'],
  'queue-limit': ['amqpQueues'],
  rejected: ['amqpQueues'],
  expired: ['dropping', 'consumers'],
  overloaded: ['busiest', 'cluster'],
  'storage-full': ['refused', 'tenants'],
  'schema-invalid': ['refused', 'schemas'],
  'event-not-stored': ['streams'],
  'topic-too-long': ['clients'],
  'receiver-refused': ['dropping', 'bridges'],
};

export function causesOf({ reason, of }: DropRow): readonly Cause[] {
  return CAUSES[reason] ?? [of === 'publish' ? 'refused' : 'dropping'];
}

/** `bad` while messages are dropped, and `warning` for a short time afterwards. */
export function toneOf(row: DropRow | undefined, now: OverviewPage | null): Tone {
  if (row === undefined || now === null) return 'plain';
  return row.rate > 0 ? 'bad' : now.nowMs - row.lastAtMs < RECENT_MS ? 'warning' : 'plain';
}

/** Why messages were dropped, each reason with links to its clients or its cause. */
export function Drops({ now }: { readonly now: OverviewPage | null }): JSX.Element {
  return (
    <Box title={t.drops.title} class={toneOf(now?.dropReasons[0], now)}>
      <Table
        caption={t.drops.title}
        rows={now?.dropReasons ?? null}
        keyOf={({ reason }) => reason}
        empty={t.drops.none}
        columns={[
          {
            name: t.drops.reason,
            cell: (row) => (
              <div class="lines">
                <Badge tone={toneOf(row, now)}>{row.reason}</Badge>
                <span class="quiet">
                  <Prose of={`${capitalized(row.sentence.split('; `')[0])}.`} />
                </span>
                <CauseLinks causes={causesOf(row)} setting={row.settings[0]} />
              </div>
            ),
          },
          { name: t.drops.now, isNumber: true, cell: (row) => <State tone={row.rate > 0 ? 'bad' : 'plain'}>{rate(row.rate)}</State> },
          { name: t.drops.total, isNumber: true, cell: ({ total }) => count(total) },
          { name: t.drops.last, isNumber: true, cell: ({ lastAtMs }) => moment(lastAtMs) },
        ]}
      />
    </Box>
  );
}
