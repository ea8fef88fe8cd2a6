import type { StreamIntake } from '../../base/stream-intake.js';
import type { GroupId, PartitionSettings, Sequence, StreamId } from '../../journal/ports.js';

/* The types that all layers of the broker share. */

export type ShardId = number;

export interface SubscriptionOptions {
  readonly qos: 0 | 1 | 2;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  readonly retainHandling: 0 | 1 | 2;
  /** MQTT 5 Subscription Identifier; 0 if none. */
  readonly identifier: number;
  /** One session of the node has the filter at a time: this one. */
  readonly isExclusive?: true;
}

/** The merged options of those matching subscriptions of a subscriber that have the same identifier, or none. */
export type IdentifiedOptions = Pick<SubscriptionOptions, 'identifier' | 'qos' | 'retainAsPublished'>;

/** One subscriber of a topic, its overlapping subscriptions merged: highest QoS, all identifiers (MQTT 5 §3.3.4). */
export interface Receiver<S> {
  readonly subscriber: S;
  readonly qos: 0 | 1 | 2;
  /** In ascending order, without duplicates. */
  readonly identifiers: readonly number[];
  /** In ascending order of identifiers. Null unless the subscriptions differ in their identifiers. */
  readonly byIdentifier: readonly IdentifiedOptions[] | null;
  /** True if a subscription of the highest QoS has it. */
  readonly retainAsPublished: boolean;
  /** True if every matching subscription has it. */
  readonly noLocal: boolean;
  /** What it gets of what it publishes itself, where some of its subscriptions have no local and others not; null: the same, or nothing. */
  readonly own: Receiver<S> | null;
}

/** A parsed template for the keys of records. A part is literal bytes, the number of a level, or 0 for the whole topic. */
export type KeyTemplate = readonly (Uint8Array | number)[];

/** Where the log of a topic is. */
export interface LogTarget {
  readonly stream: StreamId;
  readonly partition: number;
  readonly group: GroupId;
  readonly settings: PartitionSettings;
  /** Whether QoS 0 goes to the log too: it does if the stream takes it, or a sink reads the topic. */
  readonly takesQos0: boolean;
  /** UTF-8. It is empty in a target that many topics share: there the key follows from the topic of each message. */
  readonly key: Uint8Array;
  /** Builds the keys of such a shared target, unless they are the topics. */
  readonly keyTemplate?: KeyTemplate;
  /** The key is the topic: the record need not say it again. */
  readonly keyIsTopic: boolean;
  /** Missing unless the stream stores origins or events, or has a schema. */
  readonly intake?: StreamIntake;
  /** The publisher's shard has chosen the partition by streams that have changed since. */
  readonly isLate?: true;
}

/** A message kept by the broker: retained, or waiting in a session. `frame` is as all messages are in memory (wire/frame), with its full topic. */
export interface StoredMessage {
  /** The routing name. */
  readonly topic: string;
  readonly frame: Uint8Array;
  readonly version: 4 | 5;
  /** Milliseconds since the epoch. */
  readonly receivedAtMs: number;
  /** 0: never. */
  readonly expiresAtMs: number;
}

export interface SubscribeRequest {
  readonly filter: string;
  readonly options: SubscriptionOptions;
  /** Present if the subscription has existed before, on another shard or in another process. */
  readonly sinceMs?: number;
}

/** A subscription that exists. */
export interface HeldSubscription extends SubscribeRequest {
  /**
   * When it was made, left QoS 0, or began to keep messages for a persistent session. Milliseconds since the epoch. One that is older than
   * format 22 has the negative of a time at which it already existed, or 0.
   */
  readonly sinceMs: number;
}

export type SubscribeStatus = 'granted' | 'quota-exceeded';

export interface SubscribeResult {
  readonly status: SubscribeStatus;
  /** False if the subscriber had this filter already (its options are replaced). */
  readonly isNew: boolean;
  /** Retained messages to send after the acknowledgement, as retain handling asks (§3.3.1.3): matched on every shard, expired ones left out. */
  readonly retained: readonly StoredMessage[];
  /** Where there are more of them: ask with `readRetainedPage`. */
  readonly more: readonly RetainedPlace[];
}

/** Where a page of retained messages begins. */
export interface RetainedPlace {
  readonly group: GroupId;
  /** Names the group's store in memory. Places in an earlier one mean nothing. */
  readonly epoch: number;
  readonly node: number;
}

/** Groups with the sequence that their next record gets at least. */
export type GroupPositions = readonly (readonly [group: GroupId, next: Sequence])[];

/** What became of a retained message. not-stored: the disk is full; subscribers get it until the node ends. */
export type RetainStatus = 'stored' | 'quota-exceeded' | 'not-stored';
