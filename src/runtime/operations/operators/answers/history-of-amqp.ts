import { BrokerError } from '../../../../base/errors.js';
import type { QueueRow } from '../../../../protocols/amqp/operator/ports.js';
import type { Subject } from '../../watch/subject-history.js';
import { askAmqp } from './amqp-requests.js';
import { withTraffic } from './exchange-answers.js';
import type { HistorySource } from './history-source.js';

/** The busiest of the first 200 queues or exchanges have a history before their page is opened. Reading all would cost too much. */
const CANDIDATES = { tenant: '', match: '', after: '', limit: 200 };

export const QUEUE_HISTORY: HistorySource = {
  gauges: ['ready', 'unacknowledged', 'consumers'],
  counters: ['published', 'delivered', 'acknowledged'],
  async sample(node, watched) {
    const { rows } = await askAmqp(node, 'queues', { ...CANDIDATES, hasCounts: true });
    const queues = await withWatched(rows, watched, (subject) => askAmqp(node, 'queue', subject));
    const loadOf = ({ ready, rates }: QueueRow): number => (ready ?? 0) + (rates?.published ?? 0);
    return queues
      .sort((left, right) => loadOf(right) - loadOf(left))
      .map(({ tenant, name, ready, unacknowledged, consumers, totals }) => {
        const { published = null, delivered = null, acknowledged = null } = totals ?? {};
        return { tenant, name, values: { ready, unacknowledged, consumers, published, delivered, acknowledged } };
      });
  },
};

export const EXCHANGE_HISTORY: HistorySource = {
  // The rates are sampled, because the sum of the totals jumps when a shard misses one request.
  gauges: ['incoming', 'unroutable'],
  counters: [],
  async sample(node, watched) {
    const { rows } = await askAmqp(node, 'exchanges', CANDIDATES);
    const exchanges = await withTraffic(node, await withWatched(rows, watched, (subject) => askAmqp(node, 'exchange', subject)));
    return exchanges
      .toSorted((left, right) => (right.rates?.incoming ?? 0) - (left.rates?.incoming ?? 0))
      .map(({ tenant, name, rates }) => ({ tenant, name, values: { ...rates } }));
  },
};

/** Adds the watched subjects that the page lacks. One that has been deleted is left out. */
async function withWatched<Row extends Subject>(
  page: readonly (readonly [key: string, row: Row])[],
  watched: readonly Subject[],
  read: (subject: Subject) => Promise<Row>,
): Promise<Row[]> {
  const rows = page.map(([, row]) => row);
  const others = watched.filter(({ tenant, name }) => !rows.some((row) => row.tenant === tenant && row.name === name));
  for (const result of await Promise.allSettled(others.map(read))) {
    if (result.status === 'fulfilled') rows.push(result.value);
    else if (!(result.reason instanceof BrokerError)) throw result.reason;
  }
  return rows;
}
