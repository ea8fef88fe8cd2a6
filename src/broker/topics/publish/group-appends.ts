import { assert } from '../../../base/assert.js';
import type { GroupLog, OpenBatch } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { PUBLISH_RETAIN } from '../../../wire/frame/constants.js';
import { packetIdOf, qosOf, topicOfFrame } from '../../../wire/frame/frame.js';
import type { LogTarget } from '../../core/model.js';
import type { PendingRun } from '../clients/pending-runs.js';
import type { ShardContext } from '../context.js';
import { answerRepetition, isReceived, type ReceivedId, receive } from '../cursors/received-ids.js';
import { isDirect } from '../direct/ports.js';
import { type HeldRun, RunBatch } from '../direct/run-batch.js';
import { throttleByJournal } from '../flow/throttle.js';
import { DivertedWriter, divertedFrame } from '../intake/diverted-records.js';
import { intakeOn } from '../intake/ports.js';
import { mayBeInvalid } from '../intake/verdicts.js';
import { type Arrival, appendBareFrame, appendFrame, appendPlainRun, type RecordSink } from '../messages/append-record.js';
import { APPENDED } from './appended.js';
import { deliverPending } from './committed-runs.js';
import { isOfCopies } from './copies.js';
import type { RunAppends, TopicFeed } from './ports.js';
import { retainPassing, retainWithRun } from './retain-with-run.js';
import { drop, finish, settle } from './settle.js';

const NO_FILTERS: readonly string[] = [];
/** Describes the run that is being appended. It is reused for every run. */
const arrival: { -readonly [Field in keyof Arrival]: Arrival[Field] } = { orderUs: 0, own: 0, isForOwn: false, origin: null };

/** Appends runs to one log group that this shard leads, whichever front their publisher has. */
export class GroupAppends implements RunAppends {
  readonly #context: ShardContext;
  readonly #log: GroupLog;

  constructor(context: ShardContext, log: GroupLog) {
    this.#context = context;
    this.#log = log;
  }

  offer(pending: PendingRun, target: LogTarget, hasProperties: boolean): void {
    pending.users += 1;
    if (this.#context.direct.concerns(target)) this.#hold(pending, target, hasProperties);
    else this.#take(pending, target, hasProperties, null);
  }

  /** The run waits in the line of a direct stream. Its records are written now, for the upload. */
  #hold(pending: PendingRun, target: LogTarget, hasProperties: boolean): void {
    const context = this.#context;
    const { direct } = context;
    const { slab, offset, length, sessionUid } = pending;
    assert(slab !== null, 'the frames are staged');
    const packetId = sessionUid === 0 ? 0 : packetIdOf(slab.bytes, offset);
    if (!direct.hasRoom) {
      // An earlier try of a QoS 2 message may be in the line. Its publisher must not be refused if that is stored.
      if (sessionUid === 0) finish(context, pending, APPENDED.full);
      else direct.follow(target, length, () => this.#take(pending, target, hasProperties, 'refused'));
    } else if (!isDirect(target) || mayBeInvalid(pending.note) || (qosOf(slab.bytes[offset]) === 0 && !target.takesQos0)) {
      direct.follow(target, length, () => this.#take(pending, target, hasProperties, null));
    } else {
      const isShared = sessionUid === 0 && (slab.bytes[offset] & PUBLISH_RETAIN) === 0;
      const last = isShared ? direct.lastOf(target) : null;
      const batch = last instanceof RunBatch && last.takesMore ? last : new RunBatch(context.nowMs, isShared, this.#onUploaded);
      if (batch !== last) direct.add(this.#log, target, batch);
      const isIndexed = this.#filtersOf(pending, target).length > 0;
      const bytes = batch.add(pending, target, (sink) => this.#write(sink, pending, target, hasProperties, isIndexed));
      direct.grow(this.#log, target, bytes, 2);
    }
    if (packetId !== 0) direct.noteMessage(target, sessionUid, packetId);
  }

  readonly #onUploaded = (run: HeldRun): void => {
    const { uploaded } = run.batch;
    const isStored = uploaded !== null && this.#log.directUploads.isKept(uploaded);
    this.#take(run.pending, run.target, false, isStored ? run : 'refused');
  };

  /** @param held where its records are in the remote store, or that they have not got there. Null if they go to the log itself. */
  #take(pending: PendingRun, target: LogTarget, hasProperties: boolean, held: HeldRun | 'refused' | null): void {
    const context = this.#context;
    const { journal } = context;
    const { slab, offset } = pending;
    assert(slab !== null, 'the frames are staged');
    const fault = pending.note?.fault ?? null;
    if (qosOf(slab.bytes[offset]) === 0 && !target.takesQos0 && fault === null) {
      this.#passBehind(pending);
      return;
    }
    const id = pending.sessionUid === 0 ? null : { log: this.#log, session: pending.sessionUid, packetId: packetIdOf(slab.bytes, offset) };
    if (id !== null && isReceived(id)) {
      answerRepetition(context, id, (isStored) => finish(context, pending, isStored ? APPENDED.durable : APPENDED.full));
      return;
    }
    if (journal.state !== 'writable' || held === 'refused') {
      finish(context, pending, journal.state === 'full' ? APPENDED.full : APPENDED.failed);
      return;
    }
    if (fault !== null) {
      this.#divert(pending, target, fault, id);
      return;
    }
    if ((slab.bytes[offset] & PUBLISH_RETAIN) !== 0 && !retainWithRun(context, pending, this.#log.onDisk)) {
      finish(context, pending, APPENDED.full);
      return;
    }
    if (id !== null) receive(id);
    if (held === null) this.append(pending, target, hasProperties);
    else this.#appendHeld(held);
  }

  /** The message leaves through the outbox, in the entry that notes its packet identifier. So QoS 2 is diverted once. */
  #divert(pending: PendingRun, target: LogTarget, fault: string, id: ReceivedId | null): void {
    const context = this.#context;
    const intake = intakeOn(context);
    const { slab, offset, length, version, note } = pending;
    assert(slab !== null && note !== null, 'a diverted run is staged, and has a note');
    // This shard may not have heard of the binding yet.
    const { tenant, stream } = target.intake ?? intake.namesOf(target.stream);
    if (!intake.mayDivertFrom(this.#log, tenant, stream)) {
      if (qosOf(slab.bytes[offset]) === 0) context.counts[DROP.notStored] += 1;
      finish(context, pending, APPENDED.full);
      return;
    }
    if (id !== null) receive(id);
    const record = divertedFrame(slab.bytes.subarray(offset, offset + length), version, note.origin, fault);
    pending.waits += 1;
    pending.users += 1;
    intake.divertFrom(this.#log, tenant, new DivertedWriter(stream, context.nowMs).add(record).finish(), () => {
      settle(context, pending);
      drop(context, pending);
    });
    context.leadership.whenCommitted(
      this.#log.onDisk,
      () => finish(context, pending, APPENDED.durable),
      () => finish(context, pending, APPENDED.failed),
    );
  }

  /** Delivers a run without a record, behind those that wait for the group's commit. A full disk must not hold it up. */
  #passBehind(pending: PendingRun): void {
    const context = this.#context;
    const { journal } = context;
    const log = this.#log;
    if (pending.slab !== null && (pending.slab.bytes[pending.offset] & PUBLISH_RETAIN) !== 0) retainPassing(context, pending);
    if (log.writtenCommit > log.durableCommit && journal.state === 'writable') {
      context.pending.pushAt(pending, log, log.writtenCommit);
      return;
    }
    deliverPending(context, pending);
    finish(context, pending, APPENDED.durable);
  }

  append(pending: PendingRun, target: LogTarget, hasProperties: boolean): void {
    const durable = this.#filtersOf(pending, target);
    const partition = this.#log.partition(target.stream, target.partition, target.settings);
    const batch = partition.open(this.#context.nowMs, durable.length > 0); // A session takes a lower sequence than its last for one that it had.
    pending.recordIndex = batch.count;
    this.#write(batch, pending, target, hasProperties, durable.length > 0);
    this.#awaitCommit(pending, target, batch, durable);
  }

  #appendHeld({ pending, target, recordIndex, batch }: HeldRun): void {
    assert(batch.uploaded !== null, 'the batch is in the remote store');
    batch.appended ??= this.#log.partition(target.stream, target.partition, target.settings).appendReference(batch.uploaded, false);
    pending.recordIndex = recordIndex;
    this.#awaitCommit(pending, target, batch.appended, this.#filtersOf(pending, target));
  }

  /** The filters that index the run. QoS 0 messages are not indexed, so that they cannot push QoS 1 and 2 messages out of a queue. */
  #filtersOf(pending: PendingRun, target: LogTarget): readonly string[] {
    const { tenant, slab, offset } = pending;
    if (tenant === null || slab === null || qosOf(slab.bytes[offset]) === 0) return NO_FILTERS;
    return this.#context.plans.ofPending(pending).indexesIn(target.group);
  }

  #write(sink: RecordSink, pending: PendingRun, target: LogTarget, hasProperties: boolean, isIndexed: boolean): void {
    const { slab, offset, length, count, version } = pending;
    const { nowMs } = this.#context;
    assert(slab !== null, 'the frames are staged');
    const mayBeBare = count === 1 && !isIndexed && target.keyIsTopic && pending.note === null && pending.own === 0;
    if (mayBeBare && appendBareFrame(sink, slab.bytes, offset, length, version, nowMs)) return;
    arrival.orderUs = isIndexed ? pending.orderUs : 0;
    arrival.origin = pending.note?.origin ?? null;
    arrival.own = pending.own;
    arrival.isForOwn = pending.isForOwn;
    if (hasProperties) appendFrame(sink, target, slab.bytes, offset, length, version, nowMs, arrival);
    else appendPlainRun(sink, target, slab.bytes, offset, count, version, nowMs, arrival);
  }

  /** A copy was fed when its record was handed out. */
  #feed(feed: TopicFeed, { tenant, slab, offset, count, version }: PendingRun, target: LogTarget): void {
    if (tenant === null || slab === null || isOfCopies(target.partition) || !feed.wants(tenant.name, null)) return;
    feed.takeLogged(
      this.#log,
      { tenant: tenant.name, topic: topicOfFrame(slab.bytes, offset) },
      { bytes: slab.bytes, offset, count, version },
    );
  }

  /** The run's records are in the batch, from `pending.recordIndex` on. */
  #awaitCommit(pending: PendingRun, target: LogTarget, batch: OpenBatch, durable: readonly string[]): void {
    const context = this.#context;
    const { journal } = context;
    pending.batch = batch;
    context.commitTimes.note(batch.commit);
    // Filters of durable sessions that match get the records in their indexes.
    for (const filter of durable) this.#log.openIndex(filter).add(batch, pending.recordIndex, pending.count);
    if (context.feed !== null) this.#feed(context.feed, pending, target);
    context.pending.push(pending, batch);
    if (target.settings.flush === 'interval' || context.limits.acknowledgesBeforeFlush) {
      // The stream's owner chose to lose the last milliseconds in a crash rather than to wait for the disk.
      pending.isEarly = true;
      settle(context, pending);
    }
    if (pending.connection !== null && journal.pendingBytes > context.limits.journalPendingBytesMax)
      throttleByJournal(context, pending.connection);
  }
}
