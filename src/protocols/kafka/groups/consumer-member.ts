import type { AssignorName } from './assignors.js';
import type { GroupProtocol } from './member.js';
import { isSameList, type TopicPartition } from './topic-partitions.js';

/** As Kafka's `group.consumer.session.timeout.ms`. */
export const SESSION_MS = 45_000;

/** What a member of the classic protocol said when it joined. */
export interface ClassicTerms {
  readonly sessionTimeoutMs: number;
  readonly protocols: readonly GroupProtocol[];
}

/** What a member says with a heartbeat. Null: as before. */
export interface Heartbeat {
  readonly memberId: string;
  /** Of the member, or one of those below. */
  readonly memberEpoch: number;
  /** Of a static member, which may be away for a session without losing anything. */
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number | null;
  readonly assignor: AssignorName | null;
  readonly topicNames: readonly string[] | null;
  /** A regular expression, as the client wrote it; empty: none. */
  readonly pattern: string | null;
  /** Names of the topics that it stands for now, as far as the member may read them. */
  readonly matched: readonly string[] | null;
  /** What the client has. */
  readonly owned: ReadonlySet<TopicPartition> | null;
  /** Only for a member of the classic protocol. */
  readonly classic?: ClassicTerms | undefined;
}

/** In place of an epoch. */
export const JOINS = 0;
export const LEAVES = -1;
/** A static member that will be back. */
export const IS_AWAY = -2;

/** One member of a consumer group. */
export class ConsumerMember {
  /** Another one when a static member comes back. */
  id: string;
  /** Its row in the journal. */
  readonly row: number;
  instanceId: string | null = null;
  rackId: string | null = null;
  clientId = '';
  clientHost = '';
  rebalanceTimeoutMs = 0;
  assignor: AssignorName | null = null;
  topicNames: readonly string[] = [];
  pattern = '';
  matched: readonly string[] = [];
  /** By name and by pattern, each once. */
  subscribed: readonly string[] = [];
  /** Null: it uses the protocol of KIP-848. */
  classic: ClassicTerms | null = null;
  epoch: number = JOINS;
  /** An answer may be lost: the client then still says this one. */
  previousEpoch: number = JOINS;
  /** What it was told to have. */
  readonly assigned: Set<TopicPartition> = new Set();
  /** What it was told to give up, and has not confirmed. Nobody else gets it until then. */
  readonly revoking: Set<TopicPartition> = new Set();
  /** What it is to have in the end. */
  target: ReadonlySet<TopicPartition> = new Set();
  /** It is gone if nothing is heard of it until then. */
  aliveUntilMs = 0;
  /** It is gone if it has not given up what it was told to until then. */
  revokeUntilMs: number = Number.POSITIVE_INFINITY;

  constructor(id: string, row: number) {
    this.id = id;
    this.row = row;
  }

  /** @returns whether it subscribes to something else than before. */
  update(said: Heartbeat): boolean {
    this.instanceId = said.instanceId ?? this.instanceId;
    this.rackId = said.rackId ?? this.rackId;
    this.classic = said.classic ?? null;
    this.clientId = said.clientId;
    this.clientHost = said.clientHost;
    this.rebalanceTimeoutMs = said.rebalanceTimeoutMs ?? this.rebalanceTimeoutMs;
    this.assignor = said.assignor ?? this.assignor;
    const { topicNames, matched } = this;
    const hasOtherPattern = said.pattern !== null && said.pattern !== this.pattern;
    this.topicNames = said.topicNames ?? topicNames;
    this.pattern = said.pattern ?? this.pattern;
    this.matched = said.matched ?? (hasOtherPattern ? [] : matched);
    if (isSameList(topicNames, this.topicNames) && isSameList(matched, this.matched)) return false;
    this.subscribed = [...new Set([...this.topicNames, ...this.matched])];
    return true;
  }

  keepAlive(nowMs: number): void {
    this.aliveUntilMs = nowMs + (this.classic?.sessionTimeoutMs ?? SESSION_MS);
  }

  hasAll(partitions: ReadonlySet<TopicPartition>): boolean {
    for (const partition of partitions) if (!this.assigned.has(partition)) return false;
    return true;
  }
}
