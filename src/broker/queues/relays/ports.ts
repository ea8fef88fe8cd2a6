import type { JoinedValues } from '../../../base/joined-values.js';
import type { DelayedEntry } from '../../core/observed.js';
import type { Destination, NewRecord } from '../../streams/records/ports.js';
import type { TopicMessage } from '../../topics/messages/ports.js';
import type { QueueSubscription } from '../../topics/publish/ports.js';
import type { QueueMessage, QueueName } from '../ports.js';

/*
  Relays pass on messages that no client waits for and that nobody can repeat: messages of MQTT topics that queues are bound to, delayed
  messages that are due, and dead letters. The protocol routes them; the broker moves each of them exactly once. See README.md.
*/

export interface QueueTarget {
  readonly queue: QueueName;
  readonly priority: number;
}

/** Takes the destinations of a message. It copies the bytes. What it is given commits together with the cause. */
export interface Forwarder {
  toQueues(message: Omit<QueueMessage, 'priority'>, targets: readonly QueueTarget[]): void;
  /** @param values make it one record for each of them, which all have its other fields. That needs the feature `record-runs`. */
  toRecords(tenant: string, destination: Destination, record: NewRecord, values?: JoinedValues): void;
  /** `RelayRouter.onDue` gets the bytes back. Messages with the same key come back in the order of their due times. */
  hold(key: string, dueMs: number, bytes: Uint8Array): void;
}

/** The protocol's side. Its methods run on the leaders of log groups, and for QoS 0 on the publisher's shard. */
export interface RelayRouter {
  /** While this is false no method is called. Messages wait on the disk, except for unlogged ones, which are dropped. */
  readonly isReady: boolean;
  /** Whether any topic of any tenant may have a destination. It is asked at every tick. */
  hasBindings(): boolean;
  /** Whether the topic may have a destination. @param topic null for any topic of the tenant. */
  wants(tenant: string, topic: string | null): boolean;
  /** Lists the direct bindings of queues to topics, for the preview of a change of access rules. */
  subscriptions(tenant: string): Iterable<QueueSubscription>;
  onTopicMessage(message: TopicMessage, to: Forwarder): void;
  onDue(bytes: Uint8Array, to: Forwarder): void;
  /** The number of the tenant that a held message belongs to. It is also called while the router is not ready. */
  tenantNumberOf(bytes: Uint8Array): number;
  /** Returns null if the tenant of the held message is unknown. It is also called while the router is not ready. */
  describeHeld(bytes: Uint8Array): Omit<DelayedEntry, 'dueAtMs'> | null;
  /** Whether the tenant with this number is gone for good. It is also called while the router is not ready. */
  isTenantDeleted(number: number): boolean;
}

export interface Relays {
  /** Once, before the shard starts. */
  open(router: RelayRouter): void;
  /** `hasBindings` may have become true. This must be called before any client is told of the binding. */
  onBindingsChanged(): void;
  /**
   * Makes every log group note that topics may have bindings, so that it keeps their messages while its router is not ready. It must have
   * finished before the first binding is made. Later calls answer within the call.
   */
  arm(done: () => void): void;
  /** Like `Forwarder.hold`, for a client's message. `done` gets false if the message was not stored, or may not have been. */
  hold(key: string, dueMs: number, bytes: Uint8Array, done: (isStored: boolean) => void): void;
  /** The forwarder for a dead letter of the queue. Only a `DeadLetterRouter` may use it. */
  forwarderOf(queue: QueueName): Forwarder;
  /** Whether the storage quota of the tenant has room for a relayed message. If not, the message is counted as dropped. */
  passesQuota(tenant: string): boolean;
  /** Counts a message that cannot be passed on, and logs the reason unless it has just been logged. */
  drop(why: string, fields: Readonly<Record<string, string>>): void;
}
