import { type Identity, type Rights, UNLIMITED, USERS_SOURCE } from '../../../auth/ports.js';
import { assert } from '../../../base/assert.js';
import { hashOfText } from '../../../base/fnv.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import { type BacklogBudget, NEVER_ACKNOWLEDGED } from '../flow/backlog-budget.js';
import { keptBytesMaxOf, type ShardLimits } from '../limits.js';
import { MessageQueue } from '../messages/message-queue.js';
import type { Delivery } from '../messages/stored-run.js';
import { DeliveryMarks } from '../observe/delivery-marks.js';
import { SessionDrops } from '../observe/session-drops.js';
import { SessionRefusals } from '../observe/session-refusals.js';
import { Replays } from '../replay/replay-state.js';
import type { OpenRetained } from '../retained/retained-rest.js';
import type { DurableSession } from '../sessions/durable-session.js';
import type { Holding } from '../sessions/holding.js';
import type { OpenSubscribes } from '../sessions/open-subscribes.js';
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

/** Longer than any packet, and still a small integer. */
export const ANY_PACKET_BYTES: number = 2 ** 29;

/** See sessions/overflow.ts. */
export interface Overflow {
  /** The number of messages that wait in the log. */
  readonly length: number;
  /** Reads the next messages into the session's queue, if that is short. */
  refill(): void;
  /** Forgets the messages. */
  end(): void;
}

/*
  new ──> offline <──> connecting ──> online ──> offline
             │
             ├──> ended    its rows are deleted
             └──> left     it goes on at another front, or sleeps in its rows

  A new session is not known to its shard. A connecting one has a connection whose client has not been admitted yet.
*/
export type SessionState = 'new' | 'offline' | 'connecting' | 'online' | 'ended' | 'left';

/** The user of a session, as its rows store it. */
export type SessionOwner = Pick<Session, 'owner' | 'isOwnerStored' | 'isSuperuser' | 'sourceRoles'>;

/** What a connection has been granted. */
export type SessionTerms = Pick<Session, 'version' | 'packetBytesMax' | 'isMetered' | 'expirySeconds'>;

/** The state that one feature keeps for a session. */
interface SessionPart {
  /** Whether the session may leave the memory, as far as this part is concerned. */
  readonly canSleep: boolean;
}

/** No version of the access rules. */
const RIGHTS_STALE = 0;

/**
 * What a client and we owe each other (MQTT 5 §4.1). It outlives the connection if its expiry says so. Its subscriptions are kept by the
 * broker. Its parts are made when first needed, so an idle client costs this object alone.
 *
 * The fields are plain, because the hot path reads them. Other folders change them only through the methods (test/tidy-sessions.test.ts).
 */
export abstract class Session {
  /** By which the broker and the tables know it (base/tenant-names.ts). */
  readonly key: string;
  readonly tenant: string;
  readonly clientId: string;

  state: SessionState = 'new';
  /** Set exactly while it is connecting or online. */
  connection: TopicConnection | null = null;
  /** The number of its connection while it is online, and -1 otherwise. */
  slot = -1;
  /** The right of this front to the session. Null while it is new, and once this front has given it up or lost it. */
  holding: Holding<Session> | null = null;
  /** When a connection last took the session, in milliseconds since the epoch. It rises with each one. */
  claimedAtMs = 0;
  /** Seconds the session lives after its connection; 0: it ends with it. */
  expirySeconds = 0;
  /** When it expires, in milliseconds since the epoch, or Infinity. It is 0 while the session has a connection. */
  endsAtMs = 0;
  /** A will that waits for its delay, and when it is due. Null while the session has a connection. */
  pendingWill: Will | null = null;
  pendingWillAtMs = 0;

  /** True while a delivery may go straight to the connection: online, not congested, nothing queued. */
  isReady = false;
  /** The connection's output is above its high mark. */
  isCongested = false;
  /** Its client took nothing for a whole tick, so publishers are not held back for its sake. */
  isStalled = false;
  /** The longest packet that its client takes. */
  packetBytesMax: number = ANY_PACKET_BYTES;
  /** Its output has a limited rate (flow/output.ts). */
  isMetered = false;
  /** 5: its client takes properties of messages. 4: it does not. */
  version: 4 | 5 = 4;
  /** The number of acknowledgements that its client has ever sent. */
  acknowledged = 0;
  /** While something is in flight: since when the client has acknowledged nothing. Milliseconds since the epoch. */
  silentSinceMs = 0;
  /** The client's QoS 2 publishes whose commit is in flight. */
  pendingQos2 = 0;

  /** The user that opened it. Null if its row does not name one. */
  owner: string | null = null;
  /** The owner logged in as a user of the catalogue, so the session is free for others once that user is deleted. */
  isOwnerStored = false;
  isSuperuser = false;
  /** The roles that the owner's source gave. They are stored, because the will needs them after a restart. */
  sourceRoles: readonly string[] | undefined = undefined;
  /** The identity of its connection, or of its last one in this process. */
  identity: Identity | null = null;
  /** What the client may do, as of `rightsVersion`: read it by `rightsOf` (sessions/rights.ts). */
  rights: Rights = UNLIMITED;
  rightsVersion = RIGHTS_STALE;
  /** One of its filters matches topics that it may not receive, so each topic is checked. */
  isGuarded = false;
  publishMemory: PublishMemory | null = null;

  /** What the journal has of it; null if it ends with its connection. */
  durable: DurableSession | null = null;
  outbound: Outbound | null = null;
  queue: MessageQueue | null = null;
  /** Messages that wait in the log behind the queue of a clean session. */
  overflow: Overflow | null = null;
  received: ReceivedIds | null = null;
  /** Null unless it has subscribed, and its client may not have all retained messages yet. */
  retainedDelivery: OpenRetained<Session> | null = null;
  /** Null until it has a shared subscription. */
  shares: Shares | null = null;
  /** The replays of its connection. */
  replays: Replays | null = null;
  /** Its connection has `$latest/` subscriptions. */
  hasLatest = false;
  /** Null unless a SUBSCRIBE is unanswered. */
  openSubscribes: OpenSubscribes | null = null;
  /** The exclusive filters whose claims are in flight. Null if it has never claimed one. */
  claimedFilters: string[] | null = null;
  /** The times of its deliveries in flight; null unless they are measured. */
  marks: DeliveryMarks | null = null;
  /** What it did not get, and why. */
  drops: SessionDrops | null = null;
  /** What its client was not allowed to publish and subscribe to. */
  refusals: SessionRefusals | null = null;

  /** Repeated QoS 2 publishes, whose answers wait for `pendingQos2`. */
  #repeated: Receipt[] | null = null;
  /** The callbacks that wait until all its filters are on this front. Null if they are. */
  #awaitingArrival: (() => void)[] | null = null;
  #publisherHash = 0;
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

  /** Whether it is over on this front. */
  get hasEnded(): boolean {
    return this.state === 'ended' || this.state === 'left';
  }

  /** This front holds the session from now on. */
  becomeHeld(holding: Holding<Session>): void {
    this.holding = holding;
    this.#become('offline', this.state === 'new');
  }

  /** @param inflightMax the server's limit of deliveries in flight. */
  becomeConnecting(connection: TopicConnection, terms: SessionTerms, inflightMax: number, nowMs: number): void {
    this.connection = connection;
    this.version = terms.version;
    this.packetBytesMax = terms.packetBytesMax;
    this.isMetered = terms.isMetered;
    this.expirySeconds = terms.expirySeconds;
    this.claimedAtMs = Math.max(nowMs, this.claimedAtMs + 1);
    this.silentSinceMs = nowMs;
    this.endsAtMs = 0;
    this.pendingWill = null; // The client came back in time (MQTT-3.1.3-9).
    this.outbound?.resize(Math.min(inflightMax, connection.receiveMaximum));
    this.#become('connecting', this.state === 'offline' && this.holding !== null);
  }

  /** It is not ready before `updateReady`, so that no delivery overtakes the answer to its client. */
  becomeOnline(): void {
    this.slot = this.connection?.id ?? -1;
    this.#become('online', this.state === 'connecting');
  }

  becomeOffline(): void {
    this.connection = null;
    this.slot = -1;
    this.isCongested = false;
    this.isReady = false;
    this.#become('offline', this.state === 'connecting' || this.state === 'online');
  }

  /** The session ends if this front holds it. Otherwise only this copy does. */
  becomeOver(): void {
    this.#become(this.holding === null ? 'left' : 'ended', this.state === 'offline');
    this.chargeTo(null);
  }

  #become(state: SessionState, isAllowed: boolean): void {
    assert(isAllowed, 'a session changes its state only as the drawing shows');
    this.state = state;
    const hasConnection = state === 'connecting' || state === 'online';
    assert(hasConnection === (this.connection !== null), 'a session has a connection exactly while it is connecting or online');
    assert((state === 'online') === this.slot >= 0, 'a session has a slot exactly while it is online');
    assert(!hasConnection || (this.endsAtMs === 0 && this.pendingWill === null), 'a session with a connection has no deadline');
  }

  /** This front no longer holds the session, so nothing of it is saved any more. */
  loseHolding(): void {
    this.holding = null;
  }

  /** Whether the session has filters from another front or from its rows that are not routed here yet. */
  get isArriving(): boolean {
    return this.#awaitingArrival !== null;
  }

  beginArrival(): void {
    assert(this.#awaitingArrival === null, 'a session arrives once');
    this.#awaitingArrival = [];
  }

  /** @returns the callbacks that have waited, for the caller to run. */
  endArrival(): readonly (() => void)[] {
    const waiting = this.#awaitingArrival ?? [];
    this.#awaitingArrival = null;
    return waiting;
  }

  /** Calls back when the session is no longer arriving, which may be at once. */
  whenArrived(done: () => void): void {
    if (this.#awaitingArrival === null) done();
    else this.#awaitingArrival.push(done);
  }

  /** Whether the session waits for a response that comes soon. */
  get isBusy(): boolean {
    return this.isArriving || this.openSubscribes !== null || (this.durable?.following ?? 0) > 0;
  }

  /** Whether no part of the session needs it in memory. */
  get canSleep(): boolean {
    const parts: readonly (SessionPart | null)[] = [this.queue, this.received, this.retainedDelivery, this.shares, this.replays];
    return this.pendingQos2 === 0 && this.claimedFilters === null && parts.every((part) => part === null || part.canSleep);
  }

  /** The client has asked for another expiry as it leaves. */
  changeExpiry(expirySeconds: number): void {
    this.expirySeconds = expirySeconds;
  }

  expireAt(endsAtMs: number): void {
    assert(this.connection === null, 'only a session without a connection expires');
    this.endsAtMs = endsAtMs;
  }

  delayWill(will: Will, dueAtMs: number): void {
    assert(this.connection === null, 'a will waits only while its client is away');
    this.pendingWill = will;
    this.pendingWillAtMs = dueAtMs;
  }

  /** Removes the will that waits, if there is one. */
  takeWill(): Will | null {
    const will = this.pendingWill;
    this.pendingWill = null;
    return will;
  }

  takeOwner({ owner, isOwnerStored, isSuperuser, sourceRoles }: SessionOwner): void {
    this.owner = owner;
    this.isOwnerStored = isOwnerStored;
    this.isSuperuser = isSuperuser;
    this.sourceRoles = sourceRoles;
  }

  /** The session's client is this principal from now on. */
  takeIdentity(identity: Identity): void {
    const { user: owner, source, isSuperuser, roles: sourceRoles } = identity;
    this.takeOwner({ owner, isOwnerStored: source === USERS_SOURCE, isSuperuser, sourceRoles });
    this.identity = identity;
    this.rightsVersion = RIGHTS_STALE;
  }

  /** A new filter matches topics that the client may not receive. */
  guard(): void {
    this.isGuarded = true;
  }

  /** A limit on its output has been added. */
  meter(): void {
    this.isMetered = true;
  }

  onCongested(): void {
    this.isCongested = true;
    this.isReady = false;
  }

  /** The caller drains the session, which makes it ready again. */
  onRelieved(): void {
    this.isCongested = false;
    this.isStalled = false;
  }

  onStalled(): void {
    this.isStalled = true;
  }

  /** A delivery is in flight, and no earlier one is. */
  onFirstInFlight(nowMs: number): void {
    this.silentSinceMs = nowMs;
  }

  /** The client has acknowledged a step of this many deliveries. */
  onAcknowledged(count: number, nowMs: number): void {
    this.acknowledged += count;
    this.silentSinceMs = nowMs;
  }

  /** The client has finished this many deliveries. */
  onDelivered(count: number, nowMs: number): void {
    this.onAcknowledged(count, nowMs);
    this.isStalled = false;
    if (this.durable?.hasFlightsBesideCursors === true) this.durable.noteProgress();
  }

  beginQos2(): void {
    this.pendingQos2 += 1;
  }

  /** Keeps the answer to a repeated QoS 2 publish until all pending ones are settled. */
  holdRepeated(receipt: Receipt): void {
    this.#repeated ??= [];
    this.#repeated.push(receipt);
  }

  /** A QoS 2 publish is durable or refused. @returns the repeated publishes that may be answered now, or null. */
  endQos2(): readonly Receipt[] | null {
    this.pendingQos2 -= 1;
    if (this.pendingQos2 > 0) return null;
    const repeated = this.#repeated;
    this.#repeated = null;
    return repeated;
  }

  /** A hash of its client identifier, which is never 0. */
  get publisherHash(): number {
    this.#publisherHash ||= hashOfText(this.clientId) || 1;
    return this.#publisherHash;
  }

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
      if (this.durable !== null) this.durable.noteProgress();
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

  useRetainedDelivery(delivery: OpenRetained<Session> | null): void {
    this.retainedDelivery = delivery;
  }

  openReplays(): Replays {
    this.replays ??= new Replays();
    return this.replays;
  }

  closeReplays(): void {
    this.replays = null;
  }

  useLatest(hasLatest: boolean): void {
    this.hasLatest = hasLatest;
  }

  openMarks(): DeliveryMarks {
    this.marks ??= new DeliveryMarks();
    return this.marks;
  }

  closeMarks(): void {
    this.marks = null;
  }

  openDrops(): SessionDrops {
    this.drops ??= new SessionDrops();
    return this.drops;
  }

  openRefusals(): SessionRefusals {
    this.refusals ??= new SessionRefusals();
    return this.refusals;
  }

  /** What it gets with QoS 0 may have to wait behind what the log has for it (cursors/downgraded.ts). */
  get hasDowngraded(): boolean {
    return this.durable !== null && this.durable.downgraded !== null;
  }

  /** Call after anything that `isReady` depends on has changed. */
  updateReady(): void {
    this.isReady = this.slot >= 0 && !this.isCongested && this.overflow === null && (this.queue === null || this.queue.isEmpty);
  }
}
