import { DROP } from '../../telemetry/metrics/drops.js';
import { COUNT, QOS_LEVELS } from '../../telemetry/metrics/slots.js';

/** The API key of Kafka's Produce. */
const PRODUCE_KEY = 0;
/** Reasons for which a publish as a whole is turned away. A topic without subscribers is no refusal. */
const REFUSALS: readonly number[] = [
  DROP.publisherDenied,
  DROP.reservedTopic,
  DROP.notStored,
  DROP.rateLimited,
  DROP.overloaded,
  DROP.rewriteRefused,
  DROP.storageFull,
];

/** Publishes of one protocol since the node started: messages of MQTT, Produce requests of Kafka. */
export interface PublishCount {
  readonly protocol: string;
  readonly received: number;
  readonly refused: number;
}

/** @param counts of all shards together. */
export function publishCounts(counts: Float64Array): PublishCount[] {
  return [
    {
      protocol: 'mqtt',
      received: counts.subarray(COUNT.messagesReceived, COUNT.messagesReceived + QOS_LEVELS).reduce((sum, count) => sum + count, 0),
      refused: REFUSALS.reduce((sum, slot) => sum + counts[slot], 0),
    },
    {
      protocol: 'kafka',
      received: counts[COUNT.kafkaRequests + PRODUCE_KEY],
      refused: counts[COUNT.kafkaFailures + PRODUCE_KEY],
    },
  ];
}
