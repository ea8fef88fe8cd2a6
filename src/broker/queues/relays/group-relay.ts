import { describeError } from '../../../base/errors.js';
import { splitValues } from '../../../base/joined-values.js';
import type { StreamIntake } from '../../../base/stream-intake.js';
import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { type GroupRole, homeOf } from '../../core/leadership/ports.js';
import { readLater } from '../../core/read-later.js';
import { setAside } from '../../core/set-aside.js';
import { OpenBatches } from '../../streams/records/open-batches.js';
import type { Destination, NewRecord } from '../../streams/records/ports.js';
import { DivertedWriter, divertedRecord } from '../../topics/intake/diverted-records.js';
import { topicMessageOf } from '../../topics/messages/topic-message.js';
import type { PublishOutcome, QueueMessage, QueueName } from '../ports.js';
import type { ShardQueues } from '../shard-queues.js';
import { GroupLines, type Progress } from './group-lines.js';
import { type OpenParcel, type Parcel, type ParcelParts, Parcels, RELAYED } from './parcels.js';
import type { RelayRouter } from './ports.js';
import { decodeDeferred, encodeDeferred } from './topic-messages.js';
import { WaitingForRoom } from './waiting-for-room.js';
import { WheelOwners } from './wheel-owners.js';

/** The relay's share of the group's outbox. Beyond it messages wait in lines, so that wills and retained messages still find room. */
const OUTBOX_BYTES_MAX = 4 * 1024 * 1024;
const STEP_MS_MAX = 4;
const OWNERS_TABLE = 'relay-owners';
/** A stream that a parcel names may be so new that this shard has not heard of it. After this time it counts as deleted. */
const NEW_STREAM_MS = 2000;

export interface GroupRelayParts extends ParcelParts {
  readonly queues: Pick<ShardQueues, 'appendIn' | 'lacksRoomIn'>;
  readonly router: RelayRouter;
  /** The relays that have open parcels. */
  readonly unflushed: Set<Parcels>;
  /** The relays whose messages wait for room in a queue. Their `refill` is called at the end of each turn. */
  readonly crowded: Set<GroupRelay>;
}

/** The relay of one log group on the disk, for one lead. */
export class GroupRelay extends Parcels implements GroupRole {
  readonly lines: GroupLines;
  readonly #parts: GroupRelayParts;
  readonly #log: GroupLog;
  readonly #owners: WheelOwners;
  readonly #waiting: WaitingForRoom;
  /** Messages have left `#waiting`, and more are tried when those are committed. */
  #isRefilling = false;
  #isStepArranged = false;
  #hasEnded = false;

  constructor(parts: GroupRelayParts, log: GroupLog) {
    super(parts);
    this.#parts = parts;
    this.#log = log;
    this.lines = new GroupLines(parts.context, log);
    const onOutcome = (queue: QueueName, outcome: PublishOutcome): void => this.#onQueued(queue, outcome);
    this.#waiting = new WaitingForRoom({ context: parts.context, queues: parts.queues, onOutcome }, log);
    if (!this.#waiting.isEmpty) parts.crowded.add(this);
    this.#owners = new WheelOwners({
      context: parts.context,
      log,
      table: OWNERS_TABLE,
      wheel: this.lines,
      held: parts.topics.gate.held,
      readOwner: (bytes) => parts.router.tenantNumberOf(bytes),
      isDeleted: (owner) => parts.router.isTenantDeleted(owner),
    });
  }

  end(): void {
    this.#hasEnded = true;
    this.#parts.unflushed.delete(this); // The causes of its open parcels are lost too.
    this.#parts.crowded.delete(this);
  }

  hold(key: string, dueMs: number, bytes: Uint8Array): void {
    this.addHeld(homeOf(this.#parts.context.journal, key), dueMs, bytes);
  }

  /** Takes a topic message whose record is in the open entry. */
  takeFrame(tenant: string, topic: string, frame: Uint8Array, version: 4 | 5): void {
    const { context, router, topics } = this.#parts;
    if (router.isReady && !this.lines.hasBacklog && this.hasRoom) {
      router.onTopicMessage(topicMessageOf(tenant, topic, frame, version, context.nowMs), this);
      return;
    }
    this.lines.defer(encodeDeferred(tenant, topics.tenants.numberToStore(tenant), frame, version, context.nowMs));
  }

  /** See `OutboxReceiver`. @param mayWait false for QoS 0, which does not wait for room in a queue. */
  apply({ madeAtMs, queued, records: sent, held }: Parcel, mayWait = true): boolean | 'soon' {
    const { context, topics, queues } = this.#parts;
    if (context.journal.state !== 'writable') return false;
    const records = sent.filter(([tenant, , , tenantNumber]) => !topics.tenants.wasDeleted(tenant, tenantNumber));
    if (records.length > 0) {
      const places = records.map(([tenant, destination, { key }]) => this.#parts.records.placeOf(tenant, destination, key));
      if (!topics.knowsSubscribers()) return 'soon'; // Subscribers on other shards would miss them.
      if (places.includes(null) && Math.abs(context.nowMs - madeAtMs) < NEW_STREAM_MS) return 'soon';
      const batches = new OpenBatches<null>((request) => topics.appendBatch(this.#log, request));
      for (const [at, [tenant, destination, shared, , values]] of records.entries()) {
        const place = places[at];
        if (place === null || durableSiblingOf(place.target.group) !== this.#log.id) {
          this.toRecords(tenant, destination, shared, values);
          continue;
        }
        const { intake } = place.target;
        for (const record of values === undefined ? [shared] : splitValues(values).map((value) => ({ ...shared, value })))
          if (intake === undefined || this.#admit(intake, destination, record)) batches.add(place, record, context.nowMs, null);
      }
      batches.flush();
    }
    const byQueue = new Map<QueueName, QueueMessage[]>();
    for (const [{ key, headers, value, ttlMs, isShared = false }, targets] of queued)
      for (const { queue, priority } of targets) {
        const message = { key, headers, value, ttlMs, priority, isShared };
        if (byQueue.get(queue)?.push(message) === undefined) byQueue.set(queue, [message]);
      }
    for (const [queue, messages] of byQueue) {
      if (mayWait) this.#waiting.add(queue, messages);
      else for (const outcome of queues.appendIn(this.#log, queue, messages)) this.#onQueued(queue, outcome);
    }
    if (!this.#waiting.isEmpty) this.#parts.crowded.add(this);
    for (const [dueMs, bytes] of held) {
      const tenant = this.#parts.router.tenantNumberOf(bytes);
      this.#owners.hold(tenant, tenant, dueMs, bytes);
    }
    return true;
  }

  #onQueued(queue: QueueName, outcome: PublishOutcome): void {
    const { drop } = this.#parts;
    if (outcome === 'refused') drop('its queue is at its length limit, and refuses publishes', { queue });
    else if (outcome === 'too-large') drop('it is too large for a queue', { queue });
    else if (outcome === 'no-room') drop('its queue has no room for another priority', { queue });
  }

  /** Gives waiting messages the room that consumers have made, before later messages take it. @returns whether any has moved. */
  refill(): boolean {
    const { context, crowded } = this.#parts;
    if (this.#isRefilling || context.journal.state !== 'writable') return false;
    const hasMoved = this.#waiting.step();
    if (this.#waiting.isEmpty) crowded.delete(this);
    if (!hasMoved) return false;
    this.#isRefilling = true;
    const again = (): void =>
      context.later(() => {
        this.#isRefilling = false;
      });
    context.leadership.whenCommitted(this.#log, again, again);
    return true;
  }

  /** A relayed record has no publisher who could be refused, so an invalid one is diverted. @returns whether the stream takes it. */
  #admit(intake: StreamIntake, { kind, name }: Destination, record: NewRecord): boolean {
    const { context, topics } = this.#parts;
    const fault = topics.intake.faultOf(intake, record.value);
    if (fault === null) return true;
    const writer = new DivertedWriter(intake.stream, context.nowMs).add(divertedRecord(record, kind === 'topic' ? name : null, fault));
    topics.intake.divertFrom(this.#log, intake.tenant, writer.finish());
    return false;
  }

  onTick(): void {
    this.lines.tidy();
    this.#owners.onTick();
    this.#step();
  }

  protected onOpened(): void {
    this.#parts.unflushed.add(this);
  }

  protected send(group: GroupId, { parcel }: OpenParcel, done: () => void): void {
    this.#parts.context.outbox.send(this.#log, group, RELAYED, parcel, () => {
      done();
      if (!this.lines.isEmpty) this.#arrangeStep('more');
    });
  }

  get hasRoom(): boolean {
    return this.bytes < OUTBOX_BYTES_MAX && this.#parts.context.outbox.hasRoom(this.#log);
  }

  /** Routes what is due, and then what waits in the backlog. Each gets half of the time, so that neither starves. */
  #step(): void {
    const { context, router } = this.#parts;
    const { lines } = this;
    if (this.#hasEnded || lines.isEmpty || !router.isReady || context.journal.state !== 'writable') return;
    const repeat = (work: (mayGoOn: () => boolean) => Progress): void => {
      const endMs = context.clock.monotonicMs() + STEP_MS_MAX / 2;
      const mayGoOn = (): boolean => this.hasRoom && context.clock.monotonicMs() < endMs;
      if (!this.hasRoom) return;
      let progress = work(mayGoOn);
      while (progress === 'more' && mayGoOn()) progress = work(mayGoOn);
      if (progress !== 'done' && this.hasRoom) this.#arrangeStep(progress);
    };
    repeat((mayGoOn) => lines.turn((bytes) => this.#guarded(() => this.#release(bytes)), mayGoOn));
    repeat((mayGoOn) =>
      lines.takeBacklog((bytes) => {
        this.#guarded(() => this.#routeDeferred(bytes));
        return mayGoOn();
      }),
    );
    this.flush();
  }

  #routeDeferred(bytes: Uint8Array): void {
    const { router, topics } = this.#parts;
    const { message, tenantNumber } = decodeDeferred(bytes);
    if (!topics.tenants.wasDeleted(message.tenant, tenantNumber)) router.onTopicMessage(message, this);
  }

  #release(bytes: Uint8Array): void {
    const { router } = this.#parts;
    const tenant = router.tenantNumberOf(bytes);
    this.#owners.onReleased(tenant, tenant, bytes.length);
    router.onDue(bytes, this);
  }

  /** Stored data must not end the thread, because every successor would end at it too. */
  #guarded(route: () => void): void {
    try {
      route();
    } catch (error) {
      setAside(this.#parts.context, 'message between log groups', `in group ${this.#log.id}`, describeError(error));
    }
  }

  #arrangeStep(why: 'more' | 'busy'): void {
    if (this.#isStepArranged) return;
    this.#isStepArranged = true;
    const step = (): void => {
      this.#isStepArranged = false;
      this.#step();
    };
    if (why === 'busy') readLater(this.#parts.context, step);
    else this.#parts.context.later(step);
  }
}
