import { PROTOCOL_NAMES, type ProtocolName } from '../../../base/protocols.js';
import { AMQP_DROP, type DropName, droppedFor, ROCKETMQ_DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT, QOS_LEVELS } from '../../../telemetry/metrics/slots.js';

/** The API key of Kafka's Produce. */
const PRODUCE_KEY = 0;
/** Reasons for which a publish as a whole is turned away. A topic without subscribers is no refusal. */
const REFUSALS: readonly DropName[] = [
  'publisherDenied',
  'reservedTopic',
  'notStored',
  'rateLimited',
  'overloaded',
  'rewriteRefused',
  'storageFull',
];

/** Publishes of one protocol since the node started: Produce requests of Kafka, and messages of the others. */
export interface PublishCount {
  readonly protocol: string;
  readonly received: number;
  readonly refused: number;
  /** The refusals by reason; empty if the protocol does not count them. */
  readonly reasons: ReadonlyMap<DropName, number>;
}

/** @param counts of all shards together. */
export function publishCounts(counts: Float64Array): PublishCount[] {
  const ofMessages = (protocol: ProtocolName, received: number): PublishCount => {
    const reasons = new Map(REFUSALS.map((name) => [name, droppedFor(counts, name, [protocol])]));
    return { protocol, received, refused: [...reasons.values()].reduce((sum, count) => sum + count, 0), reasons };
  };
  const byProtocol: Record<ProtocolName, PublishCount> = {
    mqtt: ofMessages(
      'mqtt',
      counts.subarray(COUNT.messagesReceived, COUNT.messagesReceived + QOS_LEVELS).reduce((sum, count) => sum + count, 0),
    ),
    kafka: {
      protocol: 'kafka',
      received: counts[COUNT.kafkaRequests + PRODUCE_KEY],
      refused: counts[COUNT.kafkaFailures + PRODUCE_KEY],
      reasons: new Map(),
    },
    // These two refuse some messages before they count them as received.
    amqp: ofMessages('amqp', counts[COUNT.amqpMessagesReceived] + counts[AMQP_DROP.publisherDenied]),
    rocketmq: ofMessages(
      'rocketmq',
      counts[COUNT.rocketmqMessagesReceived] + counts[ROCKETMQ_DROP.publisherDenied] + counts[ROCKETMQ_DROP.storageFull],
    ),
  };
  return PROTOCOL_NAMES.map((protocol) => byProtocol[protocol]);
}

/** Returns the most frequent reason of the refusals between two counts, or null if none was counted. */
export function mainReason(from: PublishCount, to: PublishCount): DropName | null {
  let main: DropName | null = null;
  let most = 0;
  for (const [name, total] of to.reasons) {
    const count = total - (from.reasons.get(name) ?? 0);
    if (count <= most) continue;
    main = name;
    most = count;
  }
  return main;
}
