import type { GroupId, GroupLog } from '../../journal/ports.js';
import type { OutboxKind, OutboxOutcome } from '../core/outbox/ports.js';

/*
  Queues, for protocols whose consumers compete for messages and settle them one by one. A queue lives in the log group that its name hashes
  to, and can be used from any shard of any node. Call everything within a turn. Callbacks come within a turn, possibly within the call.
*/

/** Unique among all tenants and protocols, and at most QUEUE_NAME_LENGTH_MAX long. The protocol builds it. */
export type QueueName = string;

export const QUEUE_NAME_LENGTH_MAX = 1024;
export const PRIORITY_MAX = 255;
/** The limit of key, headers and value together. It leaves room for the properties of a body of 64 MiB. */
export const MESSAGE_BYTES_MAX: number = 65 * 2 ** 20;

/** They are stored as JSON. An order can change all but `priorityMax`, `redelivery` and `hasSingleActiveConsumer`. Null means no limit. */
export interface QueueOptions {
  /** A message with a higher priority counts as having this one. 0: the queue has no priorities. */
  readonly priorityMax: number;
  /** Released messages come back before all others of their priority: in their first order, or in the order of their release. */
  readonly redelivery: 'offset' | 'release';
  readonly messageTtlMs: number | null;
  /** The queue is deleted when it has had no consumer and no declaration for so long. The time starts again with a new leader or value. */
  readonly unusedMsMax: number | null;
  /** These limit the messages that are ready, and the bytes of their values. Messages that consumers hold do not count. */
  readonly lengthMax: number | null;
  readonly bytesMax: number | null;
  readonly overflow: 'drop-head' | 'reject-publish' | 'reject-publish-dlx';
  /** A message becomes a dead letter when so many of its deliveries have failed. */
  readonly failuresMax: number | null;
  readonly hasSingleActiveConsumer: boolean;
  /** Null: dead letters are dropped. */
  readonly deadLetters: {
    /** It is passed to the `DeadLetterRouter`. */
    readonly route: string;
    /** The dead letters stay in this queue while they have no route, or while a target with a `limit` is full. */
    readonly isGuaranteed: boolean;
  } | null;
  /** The queue is deleted when its last consumer has gone, but not before it has had one. */
  readonly isAutoDelete: boolean;
  /** This log group gets `QUEUE_DELETED` when the queue is deleted by anything but an order. */
  readonly notifies: GroupId | null;
  /** The protocol's own description of the queue, for example to compare with a later declaration. */
  readonly definition: string;
}

export const QUEUE_DEFAULTS: QueueOptions = {
  priorityMax: 0,
  redelivery: 'offset',
  messageTtlMs: null,
  unusedMsMax: null,
  lengthMax: null,
  bytesMax: null,
  overflow: 'drop-head',
  failuresMax: null,
  hasSingleActiveConsumer: false,
  deadLetters: null,
  isAutoDelete: false,
  notifies: null,
  definition: '',
};

/** The parts of a record. */
export interface QueueRecord {
  readonly key: Uint8Array;
  /** Encoded as in a record batch, with their count in front. Null: none. */
  readonly headers: Uint8Array | null;
  readonly value: Uint8Array;
}

export interface QueueMessage extends QueueRecord {
  readonly priority: number;
  /** The lesser of this and the queue's `messageTtlMs` applies. With 0 the message expires unless a consumer can take it at once. */
  readonly ttlMs: number | null;
  /** Other queues probably get the same value. A large one is then stored once in each lane. */
  readonly isShared?: boolean;
}

export interface QueueState {
  readonly options: QueueOptions;
  readonly ready: number;
  readonly readyBytes: number;
  /** Messages that are delivered, and neither settled nor released. */
  readonly held: number;
  readonly consumers: number;
  /** Messages since the queue's leader began, for rates. */
  readonly published: number;
  readonly delivered: number;
  readonly accepted: number;
}

/** `put` creates the queue or changes its options. It is not refused for the number of queues, so the sender limits that. */
export type QueueOrder =
  | { readonly kind: 'put'; readonly queue: QueueName; readonly options: QueueOptions }
  /** Changes the options of a queue that exists. */
  | { readonly kind: 'configure'; readonly queue: QueueName; readonly options: QueueOptions }
  | { readonly kind: 'delete'; readonly queue: QueueName };

/** The protocol that sets `notifies` handles this kind. */
export const QUEUE_DELETED: OutboxKind<{ readonly queue: QueueName }> = { name: 'queue-deleted' };

/**
 * `stored`: the message is durable. `refused`: the queue is at its limit. `unknown`: it may be stored.
 * `no-room`: the log group has no partition left for the priority.
 */
export type PublishOutcome = 'stored' | 'refused' | 'no-queue' | 'too-large' | 'no-room' | 'unknown';

/** One outcome for each message of a batch, or a single one for all of them. */
export type BatchOutcome = PublishOutcome | readonly PublishOutcome[];

/** Messages for one queue, which are copied into one buffer as they are added. */
export interface MessageBatch {
  /** The buffer. Adding a message may replace it. */
  readonly bytes: Uint8Array;
  /** Whether any of the messages is shared. That then holds for all of them. */
  readonly isShared: boolean;
  /** The values that were added by reference. */
  readonly values: readonly Uint8Array[];
  add(message: QueueMessage): void;
  /**
   * Adds a message for which `mayAddByReference` holds, without copying its value. Batches that are flushed together carry the same view
   * once to each leader. Its bytes must not change before the outcome, nor after the outcome `unknown`.
   */
  addByReference(message: QueueMessage): void;
  /** Adds a message without headers. @returns the position in `bytes` at which the caller must write its key. */
  addWithoutKey(keyLength: number, value: Uint8Array, priority: number, ttlMs: number | null): number;
  /** Ends the batch, and returns its used bytes. */
  finish(): Uint8Array;
}

export interface Delivery extends QueueRecord {
  readonly priority: number;
  readonly enqueuedAtMs: number;
  /** It was delivered before, or may have been before a crash. */
  readonly isRedelivered: boolean;
  /** Earlier deliveries that count as failed. */
  readonly failures: number;
  /** The latest note that a settlement has left on the message. */
  readonly note: Uint8Array | null;
  /** These two name the delivery in `settle`. */
  readonly attachment: number;
  readonly tag: number;
}

/** A note replaces the message's earlier one. It is dropped if the notes of the priority would exceed 4 MiB. */
export type Settlement =
  | { readonly kind: 'accept' }
  /** The message becomes a dead letter. */
  | { readonly kind: 'reject'; readonly note?: Uint8Array }
  | { readonly kind: 'release'; readonly isFailure: boolean; readonly delayMs: number; readonly note?: Uint8Array };

export interface ConsumerOptions {
  /** Consumers with a higher priority get messages while they have credit. Those of one priority take turns. */
  readonly priority: number;
  /** `exclusive`: the queue has no other consumer. `pull`: it asks for single messages, and does not count as a consumer of the queue. */
  readonly mode: 'shared' | 'exclusive' | 'pull';
  /** Messages are accepted when they are sent, so a lost connection can lose them. A crash can bring the latest ones back. */
  readonly acceptsAtOnce: boolean;
  /** The consumer is ended when it has held a message for so long. */
  readonly holdMsMax: number | null;
}

/** `in-use`: the consumer or another one is exclusive. After `timeout` the consumer's messages are released. */
export type ConsumerEnd = 'no-queue' | 'in-use' | 'timeout' | 'unavailable';

export interface ConsumerEvents {
  /** It comes once, before the first delivery. */
  onStarted(): void;
  /** The bytes are valid during the call alone. */
  onDeliveries(deliveries: readonly Delivery[]): void;
  onEnded(why: ConsumerEnd): void;
}

/**
 * It outlives a change of the queue's leader. In a cluster it also keeps its messages, within the limits of resuming/README.md. Otherwise they
 * are delivered again, and settling the old deliveries does nothing.
 */
export interface Consumer {
  /** Allows so many further deliveries. A consumer begins with none. */
  grant(messages: number): void;
  /** Credit counts messages of any size. A paused consumer gets only the bytes that are already on their way, whatever its credit. */
  pause(isPaused: boolean): void;
  /** Delivers the ready messages that the credit allows, takes back the rest of the credit, and then calls back. */
  drain(done: () => void): void;
  /**
   * @param done gets true if every one of the deliveries was still held, and their settlement is durable.
   * @param credit is granted in the same step, so that the consumer competes for the messages that it releases.
   */
  settle(
    deliveries: readonly Pick<Delivery, 'attachment' | 'tag'>[],
    settlement: Settlement,
    done?: (isDurable: boolean) => void,
    credit?: number,
  ): void;
  /** No delivery comes after `done`. The consumer keeps the messages that it holds, until it settles them or is closed. */
  cancel(done: () => void): void;
  /** Takes its credit away before `close`. Unlike `cancel`, it lets no other consumer become the single active one meanwhile. */
  stop(): void;
  /** Releases the messages that it holds. No event comes afterwards. Every consumer that has not ended must be closed. */
  close(isFailure: boolean): void;
}

export interface DeadLetter {
  readonly queue: QueueName;
  readonly route: string;
  readonly isGuaranteed: boolean;
  readonly reason: 'rejected' | 'expired' | 'length' | 'limit';
  readonly record: QueueRecord;
  readonly note: Uint8Array | null;
  readonly priority: number;
  readonly nowMs: number;
}

export interface DeadLetterTarget {
  readonly queue: QueueName;
  readonly message: QueueMessage;
  /** Set for a guaranteed letter if the queue refuses publishes at a limit. The letter then waits until the queue has room. */
  readonly limit?: Pick<QueueOptions, 'bytesMax'> | undefined;
}

export interface DeadLetterTargets {
  readonly queues: readonly DeadLetterTarget[];
  /** Sends the letter to destinations that are no queues. It is called when the queues have room. False: it cannot be sent now. */
  readonly sendElsewhere?: () => boolean;
}

/**
 * Says which queues get a dead letter, and in which form. It runs on the queue's leader, and must break cycles itself.
 * Null means that it cannot be routed now. The queue keeps it in its place, and asks again later. After `no-route` it also asks again, but
 * tries its other dead letters first.
 */
export type DeadLetterRouter = (letter: DeadLetter) => DeadLetterTargets | 'no-route' | null;

export interface DeleteConditions {
  readonly ifUnused: boolean;
  readonly ifEmpty: boolean;
}

/** The requests of one shard to one queue take effect in the order of their calls. An answer comes when the change is durable. */
export interface Queues {
  /** Creates the queue unless it exists. The caller compares the options. @param done gets `no-room` if the log group has too many queues. */
  declare(queue: QueueName, options: QueueOptions, done: (state: QueueState | 'no-room') => void): void;
  /** Changes a queue through the outbox of another log group, so that the change commits together with its cause. */
  order(source: GroupLog, order: QueueOrder, onOutcome?: (outcome: OutboxOutcome) => void): void;
  /** Lists the source's orders that are not known to be delivered. It reads the whole outbox. */
  waitingOrders(source: GroupLog): QueueOrder[];
  /** The log group that stores the queue. While that is not available, requests end as `unknown` or `unavailable`. */
  groupOf(queue: QueueName): GroupId;
  isAvailable(queue: QueueName): boolean;
  /** @param isUse the time of `unusedMsMax` begins again. */
  describe(queue: QueueName, done: (state: QueueState | 'no-queue' | 'unavailable') => void, isUse?: boolean): void;
  /**
   * The bytes are copied within the call. The messages wait for a new leader and for disk space, so the caller limits how many are
   * unanswered. @param done gets an outcome for each.
   */
  publish(queue: QueueName, messages: readonly QueueMessage[], done: (outcomes: readonly PublishOutcome[]) => void): void;
  /** @param bytes the expected size of the messages. */
  openBatch(bytes: number): MessageBatch;
  /** Whether the value is shared and large, and all nodes can read a batch that refers to it. */
  mayAddByReference(message: QueueMessage): boolean;
  /** Like `publish`, but the batch leaves only with `flushBatches`, which sends one request to each leader. */
  publishBatch(queue: QueueName, batch: MessageBatch, done: (outcome: BatchOutcome) => void): void;
  flushBatches(): void;
  /** Whether publishes wait for disk space. Other requests overtake them, so that consumers can empty the disk. */
  readonly isStalled: boolean;
  /** Removes the ready messages, without dead letters. @param done gets their number. */
  purge(queue: QueueName, done: (removed: number | 'no-queue' | 'unknown') => void): void;
  /** Ends the queue's consumers with `no-queue`. @param done gets the number of messages that were ready. */
  delete(queue: QueueName, when: DeleteConditions, done: (removed: number | 'no-queue' | 'in-use' | 'not-empty' | 'unknown') => void): void;
  consume(queue: QueueName, options: ConsumerOptions, events: ConsumerEvents): Consumer;
}
