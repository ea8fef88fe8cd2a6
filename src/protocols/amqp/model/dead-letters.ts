import type { DeadLetter, DeadLetterRouter, DeadLetterTarget } from '../../../broker/queues/ports.js';
import { AMQP_DROP } from '../../../telemetry/metrics/drops.js';
import { annotated } from '../message/annotations.js';
import { type Death, isCycle, recordDeath } from '../message/dead-letter.js';
import { messageOf, queueMessageFor } from '../message/record.js';
import { countInAll } from '../topology/exchange-meter.js';
import type { QueueEntry } from '../topology/ports.js';
import { limitsOf } from '../topology/queue-options.js';
import { decodeProperties } from '../wire/properties.js';
import type { ModelParts } from './parts.js';

const REASONS: Readonly<Record<DeadLetter['reason'], Death['reason']>> = {
  rejected: 'rejected',
  expired: 'expired',
  length: 'maxlen',
  limit: 'delivery_limit',
};

/** Routes a dead letter on the leader of its queue, by that shard's copy of the topology. */
export function routeDeadLetter({ topology, crossing, counts }: ModelParts, letter: DeadLetter): ReturnType<DeadLetterRouter> {
  if (!topology.isReady || topology.mustYield) return null;
  const source = topology.queueByStorage(letter.queue);
  // The queue is being deleted, or a policy has just changed it. Its own options follow within moments.
  if (source === undefined || source.settings.deadLetterExchange === null) return null;
  const { deadLetterExchange: exchange, deadLetterRoutingKey: routingKey } = source.settings;
  const view = topology.view(source.vhostId);
  if (view.exchange(exchange) === undefined) {
    if (letter.isGuaranteed) return 'no-route';
    counts[AMQP_DROP.unroutable] += 1;
    return { queues: [] };
  }

  const death = { queue: source.name, reason: REASONS[letter.reason], nowMs: letter.nowMs, exchange, routingKey };
  const { message, keys, priority, deaths } = recordDeath(annotated(messageOf(letter.record), letter.note), death);
  const found = view.route(exchange, keys, () => decodeProperties(message.properties));
  const isUnrouted = found.queues.length === 0 && !found.reachesTopics && found.delayedBy.length === 0;
  if (letter.isGuaranteed && (isUnrouted || found.isCutShort)) return 'no-route';
  const routing = { ...found, queues: found.queues.filter(({ name }) => !isCycle(deaths, name)) };
  const direct = routing.queues
    .filter(({ type }) => type !== 'stream')
    .map((queue) => ({
      queue: queue.storage,
      message: queueMessageFor(queue, message, priority, null),
      limit: letter.isGuaranteed ? refusingLimitOf(queue) : undefined,
    }));
  const crosses = direct.length < routing.queues.length || routing.reachesTopics || routing.delayedBy.length > 0 || routing.isCutShort;
  if (direct.length === 0 && !crosses) counts[AMQP_DROP.unroutable] += 1;
  const sendElsewhere = (): boolean => {
    if (crosses && !crossing.relay(source, routing, message)) return false;
    // A letter that waits is routed again and again, so it is counted only when it leaves.
    countInAll(routing.meters, 'incoming', letter.nowMs);
    if (isUnrouted) countInAll(routing.meters, 'unroutable', letter.nowMs);
    return true;
  };
  return { queues: direct, sendElsewhere };
}

function refusingLimitOf(queue: QueueEntry): DeadLetterTarget['limit'] {
  const limits = limitsOf(queue);
  return limits.overflow === 'drop-head' || (limits.lengthMax === null && limits.bytesMax === null) ? undefined : limits;
}
