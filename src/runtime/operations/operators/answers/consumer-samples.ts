import type { NodeSample } from '../../../../admin/ports.js';
import type { ConsumerRow } from '../../../../admin/questions/consumers.js';
import { one } from '../../watch/process-samples.js';
import type { AskedNode } from './answerer.js';
import { listConsumers } from './consumer-answers.js';

/** Only the consumers with the most messages, and those with the oldest, have series of their own. */
const CONSUMERS_MAX = 100;
/** Clients choose the names, which could otherwise make a scrape very large. */
const LABELS_LENGTH_MAX = 1024;

/** Reads the list of consumers for `/metrics`. */
export async function readConsumerSamples(node: AskedNode): Promise<readonly NodeSample[]> {
  const ask = { match: '', tenant: '', kind: '', stream: '', after: '', limit: CONSUMERS_MAX } as const;
  const { items, next, totalLag } = await listConsumers(node, { ...ask, sort: 'lag' });
  const hasAll = next === null || items.at(-1)?.lag === 0;
  const oldest = hasAll ? [] : (await listConsumers(node, { ...ask, sort: 'lagMs' })).items;
  const distinct = new Map([...oldest, ...items].map((row) => [JSON.stringify(labelsOf(row)), row]));
  const rows = [...distinct].filter(([labels, { lag }]) => lag > 0 && labels.length <= LABELS_LENGTH_MAX).map(([, row]) => row);
  const gauge = (name: string, help: string, numberOf: (row: ConsumerRow) => number): NodeSample => ({
    name,
    kind: 'gauge',
    help,
    samples: rows.map((row) => [labelsOf(row), numberOf(row)] as const),
  });
  return [
    one('robustmq_lag_messages', 'gauge', 'Messages that the consumers of all protocols and the sinks have yet to process', totalLag),
    gauge('robustmq_consumer_lag_messages', 'Lag of the consumers that are furthest behind', ({ lag }) => lag),
    gauge('robustmq_consumer_lag_seconds', 'Age of the oldest message in the lag of a consumer', ({ lagMs }) => (lagMs ?? 0) / 1000),
    gauge('robustmq_consumer_members', 'Connected clients of a consumer that is behind', ({ members }) => members),
  ];
}

function labelsOf({ tenant, protocol, kind, name, filter }: ConsumerRow): Record<string, string> {
  return { tenant, protocol, kind, consumer: filter === '' ? name : `${name}/${filter}` };
}
