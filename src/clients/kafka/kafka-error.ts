import { ERROR } from '../../protocols/kafka/error-codes.js';

/** The codes that only other brokers send. */
export const OTHER_ERROR = {
  leaderNotAvailable: 5,
  brokerNotAvailable: 8,
  replicaNotAvailable: 9,
  networkException: 13,
  coordinatorLoadInProgress: 14,
  notCoordinator: 16,
  recordListTooLarge: 18,
  notEnoughReplicas: 19,
  notEnoughReplicasAfterAppend: 20,
  illegalSaslState: 34,
  listenerNotFound: 72,
  fencedLeaderEpoch: 74,
  offsetNotAvailable: 78,
  throttlingQuotaExceeded: 89,
  inconsistentTopicId: 103,
} as const;

const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries({ ...ERROR, ...OTHER_ERROR }).map(([name, code]) => [code, name.replace(/[A-Z]/g, '_$&').toUpperCase()]),
);

const RETRIABLE: ReadonlySet<number> = new Set([
  ERROR.corruptMessage,
  ERROR.unknownTopicOrPartition,
  ERROR.notLeaderOrFollower,
  ERROR.requestTimedOut,
  ERROR.coordinatorNotAvailable,
  ERROR.kafkaStorageError,
  ERROR.unknownLeaderEpoch,
  ERROR.unknownTopicId,
  ...Object.values(OTHER_ERROR).filter((code) => code !== OTHER_ERROR.recordListTooLarge && code !== OTHER_ERROR.illegalSaslState),
]);

/** An error code in a broker's answer. */
export class KafkaError extends Error {
  readonly code: number;

  constructor(code: number, subject: string, detail: string | null = null) {
    super(`${subject}: ${NAMES.get(code) ?? `Kafka's error ${code}`}${detail ? ` (${detail})` : ''}`);
    this.code = code;
  }

  /** The same request may succeed later, or at another broker. */
  get isRetriable(): boolean {
    return RETRIABLE.has(this.code);
  }
}
