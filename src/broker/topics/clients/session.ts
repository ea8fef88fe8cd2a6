import { type Identity, type Rights, UNLIMITED } from '../../../auth/ports.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import { type BacklogBudget, NEVER_ACKNOWLEDGED } from '../flow/backlog-budget.js';
import { keptBytesMaxOf, type ShardLimits } from '../limits.js';
import { MessageQueue } from '../messages/message-queue.js';
import type { Delivery } from '../messages/stored-run.js';
import type { DeliveryMarks } from '../observe/delivery-marks.js';
import type { SessionDrops } from '../observe/session-drops.js';
import type { SessionRefusals } from '../observe/session-refusals.js';
import type { Replay } from '../replay/replay-state.js';
import type { OpenRetained, RetainedReplay } from '../retained/retained-rest.js';
import type { DurableSession } from '../sessions/durable-session.js';
import type { Holding } from '../sessions/holding.js';
import { Outbound } from '../sessions/outbound.js';
import type { PublishMemory } from '../sessions/publish-memory.js';
import { ReceivedIds } from '../sessions/received.js';
import type { Will } from '../sessions/will.js';
import type { DoneLines } from '../shared/done-lines.js';
import { isShared } from '../shared/places.js';
import { Shares } from '../shared/shares.js';
import type { Protocol } from './protocol.js';
import type { Receipt } from './receipts.js';
import type { TopicConnection } from './topic-connection.js';

/** MQTT 5 §3.1.2.11.2: the session never expires. */
export const EXPIRY_NEVER = 0xffffffff;

/** See sessions/overflow.ts. */
export interface Overflow {
  /** The number of messages that wait in the log. */
  readonly length: number;
  /** Reads the next messages into the session's queue, if that is short. */
  refill(): void;
  /** Forgets the messages. */
  end(): void;
}

/**
 * What a client and we owe each other (MQTT 5 §4.1). It outlives the connection if its expiry says so. Its subscriptions are kept by the
 * broker. Queues and in-flight state are made when first needed: an idle client costs this object alone.
 */
export abstract class Session {
  /** By which the broker and the tables know it (base/tenant-names.ts). */
  readonly key: string;
  readonly tenant: string;
  readonly clientId: string;
  /** The connection it has now, or null. `slot` repeats its number for the hot path; -1 while offline. */
  connection: TopicConnection | null = null;
  slot = -1;
  /** True while a delivery may go straight to the connection: online, not congested, nothing queued. */
  isReady = false;
  /** The connection's output is above its high mark. */
  isCongested = false;
  /** Congested, and nothing moved since the last look: its publishers are not held back for its sake. */
  isStalled = false;
  /** What it gets is encoded one by one. */
  isSpecial = false;
  /** 5: its client takes properties of messages. 4: it does not. */
  version: 4 | 5 = 4;
  /** The user that opened it: it is nobody else's. Null: an earlier version kept it without. */
  owner: string | null = null;
  /** The owner logged in as a user of the catalogue, so the session is free for others once that user is deleted. */
  isOwnerStored = false;
  isSuperuser = false;
  /** The roles that the owner's source gave. They are stored, because the will needs them after a restart. */
  sourceRoles: readonly string[] | undefined = undefined;
  /** Of its connection, or its last one in this process. */
  identity: Identity | null = null;
  /** What the client may do, as of `rightsVersion`: read it by `rightsOf` (rights.ts). */
  rights: Rights = UNLIMITED;
  rightsVersion = 0;
  /** One of its filters matches topics that it may not receive: each topic is looked at. */
  isGuarded = false;
  publishMemory: PublishMemory | null = null;
  /** When a connection had the session last, or has it now: since the epoch, rising. */
  claimedAtMs = 0;
  /** Seconds the session lives after its connection; 0: it ends with it. */
  expirySeconds = 0;
  /** Milliseconds since the epoch when an offline session ends; 0 while online; Infinity: never. */
  endsAtMs = 0;
  /** What the journal has of it; null if it ends with its connection. */
  durable: DurableSession | null = null;
  /** Null once this front has given the session up or lost it. */
  holding: Holding<Session> | null = null;
  outbound: Outbound | null = null;
  queue: MessageQueue | null = null;
  /** Messages that wait in the log behind the queue of a clean session; null if there are none. */
  overflow: Overflow | null = null;
  /** Retained messages that are still to be asked for, and whether that is under way; null: none. */
  retainedReplays: RetainedReplay[] | null = null;
  isAskingRetained = false;
  /** The exclusive filters whose claims are under way. Null if it has never claimed one. */
  claimedFilters: string[] | null = null;
  /** Null unless it has subscribed, and its client may not have all retained messages yet. */
  retainedDelivery: OpenRetained<Session> | null = null;
  /** Of its connection; null: none. */
  replays: Replay[] | null = null;
  received: ReceivedIds | null = null;
  /** Null until it has a shared subscription. */
  shares: Shares | null = null;
  /** QoS 2 publishes of the client whose commit is under way, and answers to repetitions that wait for them. */
  pendingQos2 = 0;
  readonly repeated: Receipt[] = [];
  /** A will that waits for its delay while the client is away, and when it is due. */
  pendingWill: Will | null = null;
  pendingWillAtMs = 0;
  hasEnded = false;
  /** Times of what is in flight; null: nobody measures them. */
  marks: DeliveryMarks | null = null;
  /** What it did not get, and why; null: nothing was dropped. */
  drops: SessionDrops | null = null;
  /** What its client wanted to publish and subscribe to, and could not; null: nothing was refused. */
  refusals: SessionRefusals | null = null;
  /** It goes on at another front, so its end here changes no rows. */
  isMoving = false;
  /** It came from another shard, and its filters are not all here: what has to wait for them. Null: they are. */
  whenArrived: (() => void)[] | null = null;
  /** Publishers (connections) that we stopped reading until this session catches up; null if none. */
  waiters: number[] | null = null;
  /** Counts the messages that were queued for it by publishers that were then held. */
  queuedByHeld = 0;

  /** Acknowledgements the client ever sent, and where `releaseStalled` last saw it. */
  acknowledged = 0;
  /** While something is in flight: since when the client has acknowledged nothing. Milliseconds since the epoch. */
  silentSinceMs = 0;
  /** Of its client identifier; 0 until somebody asks (shared/member-choice.ts). */
  publisherHash = 0;
  progress = 0;
  #backlogs: BacklogBudget | null = null;

  /** The protocol that it speaks. */
  abstract readonly protocol: Protocol;

  constructor(key: string) {
    const { tenant, clientId } = splitSessionKey(key);
    this.key = key;
    this.tenant = tenant;
    this.clientId = clientId;
  }

  /** Something waits in its queue, or its client takes more: what can be sent is sent (sessions/drain.ts). */
  abstract drain(): void;

  /**
   * Sends `count` messages of a delivery to the client, which is there: frames in `bytes` from `offset` on, `length` bytes long.
   * @param firstId of the ids by which the client acknowledges them; 0: it does not.
   * @returns false if it takes none as large: only of a single one.
   */
  abstract transmit(delivery: Delivery, bytes: Uint8Array, offset: number, length: number, count: number, firstId: number): boolean;

  /** Sends a message that already has its packet id, as soon as the client's Receive Maximum allows. Its frame begins at `offset`. */
  abstract transmitOpened(packetId: number, delivery: Delivery, offset: number): void;

  /** The row that names these ids is durable: the messages that were held for it go out, and releases of QoS 2. */
  abstract sendHeld(publishes: readonly number[], releases: readonly number[]): void;

  /** Publish with this id, of QoS 2, is done with: its owner has forgotten it. */
  abstract onReceivedReleased(packetId: number): void;

  /** In-flight state, made at first use with the connection's window. */
  openOutbound(limits: ShardLimits): Outbound {
    if (this.outbound === null) {
      const clientWindow = this.connection === null ? limits.inflightMax : this.connection.receiveMaximum;
      // A client may come back to a session that outlived its connection, and ask that it ends with this one: its messages are still in the log.
      const keepsMessages = this.expirySeconds > 0 || this.durable !== null;
      this.useOutbound(new Outbound(Math.min(limits.inflightMax, clientWindow), keepsMessages, keptBytesMaxOf(limits)));
    }
    return this.outbound as Outbound;
  }

  useOutbound(outbound: Outbound): void {
    this.outbound?.chargeTo(null);
    this.outbound = outbound;
    outbound.chargeTo(this.#backlogs);
    this.#listen();
  }

  /** What the session holds counts in this budget from now on; null when the session leaves the shard. */
  chargeTo(backlogs: BacklogBudget | null): void {
    this.#backlogs = backlogs;
    this.queue?.chargeTo(backlogs);
    this.outbound?.chargeTo(backlogs);
  }

  /** The backlog budget's tick at which the client last acknowledged a message. */
  get acknowledgedAtTick(): number {
    return this.outbound?.memory.acknowledgedAtTick ?? NEVER_ACKNOWLEDGED;
  }

  /** Whether the backlog budget restricts the session. */
  get isRestricted(): boolean {
    return this.#backlogs?.restricts(this.acknowledgedAtTick) === true;
  }

  /** Whether a further message would have to wait in memory that is short. What the log has is then left there. */
  get isFullForNow(): boolean {
    return this.isRestricted && (this.queue?.isEmpty === false || this.outbound?.windowLeft === 0);
  }

  /** Its first shared subscription is made. */
  openShares(lines: DoneLines): Shares {
    if (this.shares === null) {
      this.shares = new Shares(lines);
      this.#listen();
    }
    return this.shares;
  }

  /** A message of the log or of a shared queue is the client's, or will not be sent. */
  settle(place: number, sequence: number): void {
    if (isShared(place)) {
      this.shares?.settle(place, sequence);
      if (this.durable !== null) this.durable.isProgressDirty = true;
    } else this.durable?.settle(place, sequence);
  }

  #listen(): void {
    const { outbound } = this;
    if (outbound !== null && (this.durable !== null || this.shares !== null))
      outbound.onSettled = (place, sequence) => this.settle(place, sequence);
  }

  openQueue(limits: ShardLimits): MessageQueue {
    this.queue ??= new MessageQueue(limits.queueMessagesMax, limits.queueBytesMax);
    this.queue.chargeTo(this.#backlogs);
    return this.queue;
  }

  openReceived(): ReceivedIds {
    this.received ??= new ReceivedIds();
    return this.received;
  }

  /** Call after anything that `isReady` depends on has changed. */
  /** What it gets with QoS 0 may have to wait behind what the log has for it (cursors/downgraded.ts). */
  get hasDowngraded(): boolean {
    return this.durable !== null && this.durable.downgraded !== null;
  }

  updateReady(): void {
    this.isReady = this.slot >= 0 && !this.isCongested && this.overflow === null && (this.queue === null || this.queue.isEmpty);
  }
}
