import { matchesGlob } from '../../../base/glob.js';
import { matchesTenant } from '../../../base/tenant-patterns.js';
import type { ShardContext } from '../../topics/context.js';
import type { ConsumerFacts, ConsumerSearch, ConsumerSource, WantedStreams } from './ports.js';

const STEP_MS = 2;

/** The leader of a queue reports it. A queue reads a stream if it is bound to MQTT topics that the stream stores. */
export const QUEUE_CONSUMERS: ConsumerSource<ShardContext> = {
  kind: 'queue',
  knowsWholeLag: true,
  async visit(context: ShardContext, search: ConsumerSearch, visit: (facts: ConsumerFacts) => void): Promise<boolean> {
    const bound = search.wanted === null ? null : await boundQueues(context, search.wanted);
    if (bound?.size === 0) return true;
    let isComplete = true;
    for (const list of context.observed.queues)
      await inTurns(context, list(), (queue) => {
        isComplete &&= queue !== null;
        if (queue === null) return;
        const { protocol, tenant, name } = queue;
        const streams = bound === null ? [] : bound.get(`${tenant}\0${name}`);
        if (streams === undefined || !matchesTenant(search.tenant, tenant) || !matchesGlob(search.match || '*', name)) return;
        const { consumers, backlog, oldestAtMs } = queue.measure();
        visit({
          kind: 'queue',
          protocol,
          tenant,
          name,
          filter: '',
          state: consumers === 0 ? 'Offline' : 'Online',
          members: consumers,
          backlog,
          oldestAtMs,
          isLowerBound: false,
          positions: [],
          streams: [...streams],
        });
      });
    return isComplete;
  },
};

/** Returns the wanted streams of each queue that has some, by its tenant and name. */
async function boundQueues(context: ShardContext, wanted: WantedStreams): Promise<Map<string, Set<string>>> {
  const bound = new Map<string, Set<string>>();
  for (const tenant of wanted.tenants)
    await inTurns(context, context.publishes.feed?.subscriptions(tenant) ?? [], ({ queue, filter }) => {
      const key = `${tenant}\0${queue}`;
      for (const stream of wanted.readBy(tenant, [filter])) bound.set(key, (bound.get(key) ?? new Set<string>()).add(stream));
    });
  return bound;
}

async function inTurns<Item>(context: ShardContext, items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
  let untilMs = context.clock.monotonicMs() + STEP_MS;
  for (const item of items) {
    visit(item);
    if (context.clock.monotonicMs() < untilMs) continue;
    await new Promise<void>((resolve) => context.later(resolve));
    untilMs = context.clock.monotonicMs() + STEP_MS;
  }
}
