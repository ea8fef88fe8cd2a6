import { DROP, type DropName } from '../../telemetry/metrics/drops.js';
import { COUNT, QOS_LEVELS } from '../../telemetry/metrics/slots.js';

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

/** Publishes of one protocol since the node started: messages of MQTT, Produce requests of Kafka. */
export interface PublishCount {
  readonly protocol: string;
  readonly received: number;
  readonly refused: number;
  /** The refusals by reason; empty if the protocol does not count them. */
  readonly reasons: ReadonlyMap<DropName, number>;
}

/** @param counts of all shards together. */
export function publishCounts(counts: Float64Array): PublishCount[] {
  return [
    {
      protocol: 'mqtt',
      received: counts.subarray(COUNT.messagesReceived, COUNT.messagesReceived + QOS_LEVELS).reduce((sum, count) => sum + count, 0),
      refused: REFUSALS.reduce((sum, name) => sum + counts[DROP[name]], 0),
      reasons: new Map(REFUSALS.map((name) => [name, counts[DROP[name]]])),
    },
    {
      protocol: 'kafka',
      received: counts[COUNT.kafkaRequests + PRODUCE_KEY],
      refused: counts[COUNT.kafkaFailures + PRODUCE_KEY],
      reasons: new Map(),
    },
  ];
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
