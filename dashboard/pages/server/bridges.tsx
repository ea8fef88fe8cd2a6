import type { JSX } from 'preact';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { List, useList } from '../../parts/list.js';
import { nodeColumn } from '../../parts/node-column.js';
import { count, moment } from '../../parts/numbers.js';
import { Page, type Tone } from '../../parts/page.js';
import { capitalized, Prose } from '../../parts/prose.js';
import { t } from '../../texts/texts.js';

const AGAIN_MS = 3000;
const EXAMPLE = `[[mqtt.bridges]]
name = "headquarters"
url = "mqtts://mqtt.example:8883"

[[mqtt.bridges.topics]]
direction = "out"
filter = "sensors/#"`;
const TONES: Readonly<Record<string, Tone>> = { running: 'good', connecting: 'warning', waiting: 'warning', paused: 'warning' };

/** Connections to other brokers, and what holds them up. */
export function BridgesPage(): JSX.Element {
  const list = useList('bridge-list', {}, AGAIN_MS);
  return (
    <Page title={t.bridges.title} about={t.bridges.about}>
      <List
        list={list}
        caption={t.bridges.title}
        empty={<Empty title={t.bridges.none} about={<Prose of={t.bridges.noneAbout} />} command={EXAMPLE} />}
        keyOf={({ name }) => name}
        columns={[
          { name: t.words.name, cell: ({ name }) => name },
          { name: t.words.state, cell: ({ state }) => <Badge tone={TONES[state] ?? 'bad'}>{capitalized(state)}</Badge> },
          ...nodeColumn(list.value?.items, ({ node }) => node),
          { name: t.bridges.backlog, isNumber: true, cell: ({ backlog }) => count(backlog) },
          { name: t.bridges.sent, isNumber: true, cell: ({ sent }) => count(sent) },
          { name: t.bridges.received, isNumber: true, cell: ({ received }) => count(received) },
          {
            name: t.overview.drops,
            isNumber: true,
            cell: ({ dropped }) => count(Object.values(dropped).reduce((sum, some) => sum + some, 0)),
          },
          {
            name: t.bridges.lastFault,
            isWide: true,
            cell: (row) => <Fault text={row.lastFault || row.lastDropped} atMs={row.lastFaultAtMs} />,
          },
          { name: t.bridges.url, isExtra: true, cell: ({ url }) => <span class="id">{url}</span> },
        ]}
      />
    </Page>
  );
}

export function Fault({ text, atMs }: { readonly text: string; readonly atMs: number | null }): JSX.Element {
  return (
    <>
      {text !== '' && <ForeignText of={text} />}
      {atMs !== null && <div class="quiet">{moment(atMs)}</div>}
    </>
  );
}
