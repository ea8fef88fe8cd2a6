import { askAll } from '../../../base/ask-all.js';
import { assert } from '../../../base/assert.js';
import { isMemoryGroup } from '../../../journal/placement.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength } from '../../../wire/frame/frame.js';
import { homeOf } from '../../core/leadership/ports.js';
import { pagesOfRoles } from '../../core/observed.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import { PacedQueue } from '../../core/turn-budget.js';
import type { Writer, Writes } from '../../core/writes/ports.js';
import type { RecordPlaces } from '../../streams/records/open-batches.js';
import { topicMessageOf } from '../../topics/messages/topic-message.js';
import type { FedFrames, FedTopic, QueueSubscription, TopicFeed } from '../../topics/publish/ports.js';
import type { QueueName } from '../ports.js';
import { groupOfQueue } from '../requests.js';
import type { ShardQueues } from '../shard-queues.js';
import type { TopicsPort } from '../topics-port.js';
import { GroupRelay } from './group-relay.js';
import { type OpenParcel, type Parcel, type ParcelParts, Parcels, RELAY, RELAYED } from './parcels.js';
import type { Forwarder, RelayRouter, Relays } from './ports.js';

const ARM: RequestKind<null, true> = { name: 'relay-arm', whenLeadEnds: 'ask-again', failsWhenDown: true };
/** Unlogged messages are dropped while a shard has so many bytes of them on their way. */
const UNLOGGED_BYTES_MAX = 16 * 1024 * 1024;
/** One reason for dropping messages is logged once in this time. */
const LOG_PAUSE_MS = 10_000;

/** Parcels that no entry causes. They go as requests, and are lost with their target's lead. */
class FrontParcels extends Parcels {
  readonly #unflushed: Set<Parcels>;

  constructor(parts: ParcelParts, unflushed: Set<Parcels>) {
    super(parts);
    this.#unflushed = unflushed;
  }

  hold(key: string, dueMs: number, bytes: Uint8Array, done?: (isStored: boolean) => void): void {
    this.addHeld(homeOf(this.parts.context.journal, key), dueMs, bytes, done);
  }

  protected onOpened(): void {
    this.#unflushed.add(this);
  }

  protected send(group: GroupId, { parcel, receipts, writes }: OpenParcel, done: () => void): void {
    this.parts.context.peers.ask(RELAY, group, parcel, (isStored) => {
      done();
      for (const receipt of receipts) receipt(isStored === true);
      for (let left = isStored === true ? 0 : writes - receipts.length; left > 0; left -= 1)
        this.parts.drop('it has QoS 0, and its destination could not store it', {});
    });
  }
}

/** The delayed messages of clients. They go as ordered writes, so they outlast a change of leader and a full disk. */
class ClientParcels extends FrontParcels {
  readonly #writer: Writer<Parcel, never>;

  constructor(parts: ParcelParts, unflushed: Set<Parcels>, writes: Writes, relayOf: (group: GroupId) => GroupRelay) {
    super(parts, unflushed);
    this.#writer = writes.open<Parcel>({
      name: 'delayed-writes',
      isPaced: true,
      apply: (parcel, write) => {
        if (!write.claim()) return;
        const isApplied = relayOf(write.log.id).apply(parcel);
        assert(isApplied === true, 'a writable journal takes delayed messages');
        write.finish();
      },
    });
  }

  protected override send(group: GroupId, open: OpenParcel, done: () => void): void {
    this.#writer.add(group, '', open.parcel, open.bytes, (result) => {
      done();
      for (const receipt of open.receipts) receipt(result === 'stored');
    });
  }
}

/** The relays of one shard. Every shard must open them before it starts. */
export class ShardRelays implements Relays, TopicFeed {
  readonly #context: ShardCore;
  readonly #topics: TopicsPort;
  readonly #queues: Pick<ShardQueues, 'appendIn' | 'lacksRoomIn'>;
  readonly #parts: ParcelParts;
  readonly #unflushed = new Set<Parcels>();
  readonly #crowded = new Set<GroupRelay>();
  readonly #unlogged: FrontParcels;
  readonly #ofClients: ClientParcels;
  readonly #loggedAtMs = new Map<string, number>();
  /** The groups that were down when this shard armed the others. */
  readonly #unarmed = new Set<GroupId>();
  #router: RelayRouter | null = null;
  #groups: ReadonlyMap<GroupId, GroupRelay> = new Map();
  #areAllArmed = false;
  #isAnyArmed = false;
  /** What the router said when it was last ready. */
  #hasBindings = false;

  constructor(
    context: ShardCore,
    topics: TopicsPort,
    records: RecordPlaces,
    queues: Pick<ShardQueues, 'appendIn' | 'lacksRoomIn'>,
    writes: Writes,
  ) {
    this.#context = context;
    this.#topics = topics;
    this.#queues = queues;
    this.#parts = { context, records, topics, drop: (why, fields) => this.drop(why, fields) };
    this.#unlogged = new FrontParcels(this.#parts, this.#unflushed);
    this.#ofClients = new ClientParcels(this.#parts, this.#unflushed, writes, (group) => this.#relayOf(group));
  }

  open(router: RelayRouter): void {
    const context = this.#context;
    const { peers, leadership } = context;
    this.#router = router;
    const parts = { ...this.#parts, queues: this.#queues, router, unflushed: this.#unflushed, crowded: this.#crowded };
    this.#groups = leadership.add((log) => new GroupRelay(parts, log), 'on-disk');
    this.#isAnyArmed = [...this.#groups.values()].some(({ lines }) => lines.isArmed);
    if (this.#isAnyArmed) this.#topics.setFeed(this);
    const answerDurably = (log: GroupLog, answer: () => void): void => {
      log.confirmLead();
      leadership.whenCommitted(log, answer, () => {});
    };
    context.outbox.handle(RELAYED, (parcel, log) => this.#relayOf(log.id).apply(parcel));
    const arrivals = new PacedQueue<readonly [Parcel, Call<boolean>]>(context, ([parcel, call]) => {
      if (!call.isOpen) return;
      if (this.#relayOf(call.log.id).apply(parcel, false) === true) answerDurably(call.log, () => call.answer(true));
      else call.answer(false);
    });
    peers.serve(RELAY, (parcel, call) => arrivals.add([parcel, call]));
    peers.serve(ARM, (_, call) => {
      this.#isAnyArmed = true;
      this.#topics.setFeed(this);
      if (this.#relayOf(call.log.id).lines.arm()) call.answer(true);
      else answerDurably(call.log, () => call.answer(true));
    });
    peers.fences.beforeLifting((done) => askAll([...this.#unarmed], (group, settle) => this.#armGroup(group, settle), done));
    context.observed.delayed.push(() => pagesOfRoles(this.#groups, ({ lines }) => lines.list((bytes) => router.describeHeld(bytes))));
    context.extensions.push({
      onTick: () => {
        this.onBindingsChanged();
        for (const relay of this.#groups.values()) relay.onTick();
      },
      endTurn: () => this.#flush(),
    });
  }

  onBindingsChanged(): void {
    if (this.#router?.isReady !== true) return;
    this.#hasBindings = this.#router.hasBindings();
    this.#topics.setFeed(this.#hasBindings || this.#isAnyArmed ? this : null);
  }

  subscriptions(tenant: string): Iterable<QueueSubscription> {
    return this.#router?.isReady === true ? this.#router.subscriptions(tenant) : [];
  }

  arm(done: () => void): void {
    const { journal } = this.#context;
    const groups = this.#areAllArmed ? [] : journal.allGroups.filter((group) => !isMemoryGroup(group));
    askAll(
      groups,
      (group, settle) => this.#armGroup(group, settle),
      () => {
        this.#areAllArmed = true;
        done();
      },
    );
  }

  #armGroup(group: GroupId, done: () => void): void {
    const { peers } = this.#context;
    peers.ask(ARM, group, null, (isArmed) => {
      if (isArmed === null) {
        this.#unarmed.add(group);
        peers.fences.raise(group, done);
      } else {
        this.#unarmed.delete(group);
        done();
      }
    });
  }

  hold(key: string, dueMs: number, bytes: Uint8Array, done: (isStored: boolean) => void): void {
    this.#ofClients.hold(key, dueMs, bytes, done);
  }

  passesQuota(tenant: string): boolean {
    const isFull = this.#topics.gate.isStorageFull(tenant);
    if (isFull) this.drop('the storage quota of its tenant is used up', { tenant });
    return !isFull;
  }

  forwarderOf(queue: QueueName): Forwarder {
    return this.#relayOf(groupOfQueue(this.#context.journal, queue));
  }

  /** What it is given commits with the open entry of the group, which is on the disk. */
  forwarderIn(log: GroupLog): Forwarder {
    return this.#relayOf(log.id);
  }

  hasRoomIn(log: GroupLog): boolean {
    return this.#relayOf(log.id).hasRoom;
  }

  drop(why: string, fields: Readonly<Record<string, string>>): void {
    const { counts, clock, log } = this.#context;
    const nowMs = clock.monotonicMs();
    counts[DROP.notRelayed] += 1;
    if (nowMs < (this.#loggedAtMs.get(why) ?? Number.NEGATIVE_INFINITY) + LOG_PAUSE_MS) return;
    this.#loggedAtMs.set(why, nowMs);
    log.warn('relay.dropped', `a message was dropped on its way to a queue or stream: ${why}`, fields);
  }

  wants(tenant: string, topic: string | null): boolean {
    const router = this.#router;
    if (router === null || topic?.startsWith('$') === true) return false;
    return !router.isReady || router.wants(tenant, topic);
  }

  takeLogged(log: GroupLog, { tenant, topic }: FedTopic, frames: FedFrames): void {
    if (!this.wants(tenant, topic)) return;
    const relay = this.#relayOf(log.onDisk.id);
    eachFrame(frames, (frame) => relay.takeFrame(tenant, topic, frame, frames.version));
  }

  takeUnlogged({ tenant, topic }: FedTopic, frames: FedFrames): boolean {
    const router = this.#router;
    if (router === null || !(router.isReady || this.#hasBindings) || !this.wants(tenant, topic)) return false;
    eachFrame(frames, (frame) => {
      if (!router.isReady) this.drop('it has QoS 0, and cannot be routed at the moment', { tenant });
      else if (this.#unlogged.bytes >= UNLOGGED_BYTES_MAX)
        this.drop('it has QoS 0, and its queues are slower than its publishers', { tenant });
      else if (this.passesQuota(tenant))
        router.onTopicMessage(topicMessageOf(tenant, topic, frame, frames.version, this.#context.nowMs), this.#unlogged);
    });
    return true;
  }

  #flush(): boolean {
    let hasSent = false;
    for (const relay of this.#crowded) if (relay.refill()) hasSent = true;
    for (const parcels of this.#unflushed) {
      this.#unflushed.delete(parcels);
      if (parcels.flush()) hasSent = true;
    }
    return hasSent;
  }

  #relayOf(group: GroupId): GroupRelay {
    const relay = this.#groups.get(group);
    assert(relay !== undefined, 'this shard leads the group, and it is on the disk');
    return relay;
  }
}

function eachFrame({ bytes, offset, count }: FedFrames, use: (frame: Uint8Array) => void): void {
  for (let left = count, at = offset; left > 0; left -= 1) {
    const end = at + frameLength(bytes, at);
    use(bytes.subarray(at, end));
    at = end;
  }
}
