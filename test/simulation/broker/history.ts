import type { ShardCounters } from '../../../src/runtime/core/threads/shard-counters.js';
import type { Fault, Qos } from './plan.js';
import { QueueHistory } from './queues/queue-history.js';
import { StoreHistory } from './store/store-history.js';

/* What the clients of a run did and saw. Checkers judge it, and know nothing else of the broker. Times are those of the scheduler. */

export const NEVER: number = Number.POSITIVE_INFINITY;

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A message for MQTT subscribers. */
export interface Message {
  /** Unique in the run. It is the payload, too, except for a message that clears a retained one. */
  readonly name: string;
  readonly source: 'publish' | 'delayed' | 'will' | 'record' | 'transaction';
  readonly client: string;
  readonly topic: string;
  readonly qos: Qos;
  readonly retains: 'nothing' | 'payload' | 'empty';
  /** When it was first sent. For a will, when its CONNECT was. */
  sentMs: number;
  /** From then on the broker owes it. For a will, when its accepted connection ended without DISCONNECT. */
  acknowledgedMs: number;
  refusedMs: number;
}

/** A will, and what became of its connection. */
export interface Will {
  readonly message: Message;
  readonly isPersistent: boolean;
  /** When CONNACK came. */
  acceptedMs: number;
  endedMs: number;
  saidDisconnect: boolean;
}

/** A PUBLISH packet that an MQTT subscriber got. */
export interface ReceivedPublish {
  readonly name: string;
  readonly packetId: number;
  readonly qos: 0 | Qos;
  readonly isDuplicate: boolean;
  readonly isRetained: boolean;
  /** Counts the client's connections. */
  readonly connection: number;
  readonly atMs: number;
  /** The unreleased QoS 2 packet that had the same identifier. */
  readonly repeats: ReceivedPublish | null;
  /** When PUBREL came. */
  releasedMs: number;
}

export interface Subscription {
  readonly client: string;
  /** Without `$share/GROUP/`. */
  readonly filter: string;
  readonly qos: Qos;
  /** `live`: the session ends with its connection. */
  readonly receiver: 'session' | 'queue' | 'live';
  /** The members of a shared subscription have the same one. */
  readonly key: string;
  /** When SUBSCRIBE was first sent. */
  readonly askedMs: number;
  /** When SUBACK came. */
  fromMs: number;
  /** It has ended, so the broker may have dropped what waited for it. */
  isEnded: boolean;
  /** The times at which each message was handed to the application, without retained ones. */
  readonly received: Map<string, number[]>;
  /** Empty unless the subscriber is an MQTT client with a persistent session. */
  readonly publishes: ReceivedPublish[];
}

/** What a new subscriber got for a topic; null: no retained message. */
export interface RetainedRead extends Span {
  readonly topic: string;
  readonly name: string | null;
}

/** A record of a Kafka producer. */
export interface Produced {
  readonly message: Message;
  readonly partition: number;
  /** As the broker acknowledged it; -1 until then. */
  offset: number;
}

export interface Transaction {
  readonly name: string;
  readonly records: Produced[];
  readonly commit: OffsetCommit;
  /** `aborted` as long as no commit was asked for; `unknown` while that has no answer. */
  outcome: 'aborted' | 'unknown' | 'committed';
  readonly fromMs: number;
  toMs: number;
}

export interface OffsetCommit {
  /** The group and the partition. */
  readonly key: string;
  readonly offset: number;
  acknowledgedMs: number;
}

/** The committed offset of a group, or the high watermark of a partition. */
export interface OffsetRead extends Span {
  readonly key: string;
  readonly offset: number;
}

/** A record that a consumer with read_committed got. */
export interface Fetched {
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
  readonly atMs: number;
}

/** One request that concerns a single lane, made while some lane is down or after its return. */
export interface Probe extends Span {
  readonly what: string;
  readonly isLaneDown: boolean;
  /** `served`, `unavailable` if it got its protocol's error for that, or else a description of what happened. */
  readonly outcome: string;
}

/** A message that a replay has delivered. */
export interface ReplayedMessage {
  readonly topic: string;
  readonly name: string;
  /** The id of its stream, a slash, and its partition. */
  readonly partition: string;
  readonly offset: number;
  readonly timeMs: number;
}

export interface Replays {
  readonly all: readonly ReplayedMessage[];
  readonly last: readonly ReplayedMessage[];
  /** What a viewer got that began during the run; null if its connection has ended. */
  readonly followed: readonly ReplayedMessage[] | null;
  readonly latest: readonly ReplayedMessage[] | null;
}

export class History {
  /** How many files were damaged, and how many were spared because no node could have noticed the loss. */
  readonly damage: { done: number; spared: number } = { done: 0, spared: 0 };
  readonly faults: (Span & { readonly kind: Fault })[] = [];
  /** The most shards that a process of the run had. */
  shardsMax = 0;
  /** How often the lanes have split. */
  splits = 0;
  /** Without a fault, a packet takes up to so long from a thread of one node to a thread of another; 0 for a broker by itself. */
  networkMsMax = 0;
  /** The broker promises the order of a connection across topics: it is a single node without direct streams, and answers after flushes. */
  keepsConnectionOrder = false;
  /** Warnings and errors in the broker's log. */
  readonly complaints: { readonly event: string; readonly text: string; readonly atMs: number }[] = [];
  /** Those that were sent, in that order. */
  readonly messages: Message[] = [];
  readonly wills: Will[] = [];
  readonly subscriptions: Subscription[] = [];
  /** From the CONNACK that began a persistent session to the one that did not have it. */
  readonly lostSessions: (Span & { readonly client: string })[] = [];
  /** PUBACK, PUBREC or PUBCOMP that answered nothing that the client had sent on that connection. */
  readonly strayAnswers: { readonly client: string; readonly kind: string; readonly messageId: number; readonly atMs: number }[] = [];
  /** Accepted connections that the broker ended, except those of clean MQTT 3 sessions, which it also ends to refuse a publish. */
  readonly disconnections: { readonly client: string; readonly atMs: number }[] = [];
  /** What replays gave after the run; null if it had no viewers, or they saw no steady history. */
  replays: Replays | null = null;
  /** The entries with merged batches that have reached any disk. */
  mergedEntries = 0;
  readonly probes: Probe[] = [];
  readonly retainedReads: RetainedRead[] = [];
  readonly produced: Produced[] = [];
  readonly transactions: Transaction[] = [];
  readonly offsetCommits: OffsetCommit[] = [];
  readonly offsetReads: OffsetRead[] = [];
  /** What consumers read while the run went on. */
  readonly fetched: Fetched[] = [];
  /** What a new consumer read after the run; null if it could not. */
  finalLog: readonly Fetched[] | null = null;
  /** What was still not done long after the last fault. */
  readonly unfinished: string[] = [];
  /** The lanes whose copies did not become equal. */
  readonly unequalCopies: string[] = [];
  /** What was still wrong with a cluster long after its last fault. Each text begins with its kind, before a colon. */
  readonly unrecovered: string[] = [];
  /** Empty if no stream is tiered. */
  readonly store: StoreHistory = new StoreHistory();
  /** Empty if the run has no queues. */
  readonly queues: QueueHistory = new QueueHistory();
  /** The last answered save of the counting source, answered saves that a claim did not find, and what is stored at the end. */
  readonly connectors: { saved: number; readonly lost: number[]; final: { count: number; remembered: number; numbers: number[] } | null } =
    { saved: 0, lost: [], final: null };
  /** The messages that a schema diverts, and the names that are stored at the end. */
  readonly diverted: { published: readonly Message[]; stored: readonly string[] | null } = { published: [], stored: null };
  /** The number of answered changes of AMQP's topology, and the promises that were broken. */
  readonly topology: { changes: number; readonly faults: { kind: string; text: string }[] } = { changes: 0, faults: [] };
  /** The number of records that a share group has settled, and the promises to its members that were broken. */
  shares: History['rocketMq'] = { messages: 0, faults: [] };
  /** The number of RocketMQ's messages, and the promises to its clients that were broken. */
  rocketMq: { readonly messages: number; readonly faults: readonly { kind: string; text: string }[] } = { messages: 0, faults: [] };
  /** The number of messages in the ledger, and its findings. */
  ledger: History['rocketMq'] = { messages: 0, faults: [] };
  /** The counters of every process of the run. Those of a killed process keep their last values. */
  readonly counters: ShardCounters[] = [];
  /** When a subscriber last got a message. */
  lastDeliveryMs = 0;
}

export function newMessage(fields: Omit<Message, 'sentMs' | 'acknowledgedMs' | 'refusedMs'>): Message {
  return { ...fields, sentMs: NEVER, acknowledgedMs: NEVER, refusedMs: NEVER };
}
