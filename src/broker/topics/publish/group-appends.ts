import { assert } from '../../../base/assert.js';
import type { GroupLog, OpenBatch } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { PUBLISH_QOS_MASK, PUBLISH_RETAIN } from '../../../wire/frame/constants.js';
import { isPlainFrame, packetIdOf, qosOf, topicOfFrame } from '../../../wire/frame/frame.js';
import type { ShardContext } from '../context.js';
import { answerRepetition, isReceived, type ReceivedId, receive } from '../cursors/received-ids.js';
import { isDirect } from '../direct/ports.js';
import { type HeldRun, RunBatch } from '../direct/run-batch.js';
import { indexesMaxOf, openIndexes } from '../filters/filter-indexes.js';
import { isShape } from '../filters/filter-shapes.js';
import { DivertedWriter, divertedFrame } from '../intake/diverted-records.js';
import { intakeOn } from '../intake/ports.js';
import { mayBeInvalid } from '../intake/verdicts.js';
import { type Arrival, appendBareFrame, appendFrame, appendPlainRun, type RecordSink, UNTOLD } from '../messages/append-record.js';
import { routingOfFrame } from '../routes/route.js';
import { APPENDED, type Appended } from './appended.js';
import { endWait } from './committed-runs.js';
import { isOfCopies } from './copies.js';
import type { LoggedRun } from './logged-run.js';
import type { RunAppends, TopicFeed } from './ports.js';
import { chooseRetaining, retainPassing, retainWithRun } from './retain-with-run.js';
import { finish } from './settle.js';
import { spread } from './spread.js';
import { IS_EARLY, loadLocalPublisher } from './waiting-runs.js';

const NO_FILTERS: readonly string[] = [];
/** Describes the run that is being appended. It is reused for every run. */
const arrival: { -readonly [Field in keyof Arrival]: Arrival[Field] } = { ...UNTOLD };

/** Appends runs to one log group that this shard leads, whichever front their publisher has. */
export class GroupAppends implements RunAppends {
  readonly #context: ShardContext;
  readonly #log: GroupLog;

  constructor(context: ShardContext, log: GroupLog) {
    this.#context = context;
    this.#log = log;
  }

  offer(run: LoggedRun): void {
    if (this.#context.publishes.direct.concerns(run.target)) this.#hold(keep(run));
    else this.#take(run, null);
  }

  /** The run waits in the line of a direct stream. Its records are written now, for the upload. */
  #hold(run: LoggedRun): void {
    const context = this.#context;
    const { direct } = context.publishes;
    const { slab, offset, length, sessionUid, target } = run;
    const packetId = sessionUid === 0 ? 0 : packetIdOf(slab.bytes, offset);
    if (!direct.hasRoom) {
      // An earlier try of a QoS 2 message may be in the line. Its publisher must not be refused if that is stored.
      if (sessionUid === 0) this.#finishKept(run, APPENDED.full);
      else direct.follow(target, length, () => this.#takeKept(run, 'refused'));
    } else if (!isDirect(target) || mayBeInvalid(run.note) || (qosOf(slab.bytes[offset]) === 0 && !target.takesQos0)) {
      direct.follow(target, length, () => this.#takeKept(run, null));
    } else {
      const isShared = sessionUid === 0 && (slab.bytes[offset] & PUBLISH_RETAIN) === 0;
      const last = isShared ? direct.lastOf(target) : null;
      const batch = last instanceof RunBatch && last.takesMore ? last : new RunBatch(context.nowMs, isShared, this.#onUploaded);
      if (batch !== last) direct.add(this.#log, target, batch);
      const isIndexed = this.#filtersOf(run).length > 0;
      run.plan = null;
      const bytes = batch.add(run, (sink) => this.#write(sink, run, isIndexed));
      direct.grow(this.#log, target, bytes, 2);
    }
    if (packetId !== 0) direct.noteMessage(target, sessionUid, packetId);
  }

  readonly #onUploaded = (held: HeldRun): void => {
    const { uploaded } = held.batch;
    const isStored = uploaded !== null && this.#log.directUploads.isKept(uploaded);
    this.#takeKept(held.run, isStored ? held : 'refused');
  };

  #takeKept(run: LoggedRun, held: HeldRun | 'refused' | null): void {
    this.#take(run, held);
    this.#context.publishes.staging.release(run.slab);
  }

  #finishKept(run: LoggedRun, outcome: Appended): void {
    finish(this.#context, run, outcome);
    this.#context.publishes.staging.release(run.slab);
  }

  /** @param held where its records are in the remote store, or that they have not got there. Null if they go to the log itself. */
  #take(run: LoggedRun, held: HeldRun | 'refused' | null): void {
    const context = this.#context;
    const { state } = context.journal;
    const { slab, offset, note } = run;
    const first = slab.bytes[offset];
    const fault = note === null ? null : note.fault;
    if ((first & PUBLISH_QOS_MASK) === 0 && !run.target.takesQos0 && fault === null) {
      this.#passBehind(run);
      return;
    }
    const id = run.sessionUid === 0 ? null : { log: this.#log, session: run.sessionUid, packetId: packetIdOf(slab.bytes, offset) };
    if (id !== null && isReceived(id)) this.#answerRepeated(keep(run), id);
    else if (state !== 'writable' || held === 'refused') finish(context, run, state === 'full' ? APPENDED.full : APPENDED.failed);
    else if (fault !== null) this.#divert(run, fault, id);
    else {
      const retaining = (first & PUBLISH_RETAIN) === 0 ? 'none' : chooseRetaining(context, run, this.#log.onDisk);
      if (retaining === 'refuse') {
        finish(context, run, APPENDED.full);
        return;
      }
      if (id !== null) receive(id);
      if (held === null) this.append(run, retaining === 'with-entry');
      else this.#appendHeld(held, retaining === 'with-entry');
    }
  }

  #answerRepeated(run: LoggedRun, id: ReceivedId): void {
    answerRepetition(this.#context, id, (isStored) => this.#finishKept(run, isStored ? APPENDED.durable : APPENDED.full));
  }

  /** The message leaves through the outbox, in the entry that notes its packet identifier. So QoS 2 is diverted once. */
  #divert(borrowed: LoggedRun, fault: string, id: ReceivedId | null): void {
    const context = this.#context;
    const intake = intakeOn(context);
    const run = keep(borrowed);
    const { slab, offset, length, version, note, target } = run;
    assert(note !== null, 'a diverted run has a note');
    // This shard may not have heard of the binding yet.
    const { tenant, stream } = target.intake ?? intake.namesOf(target.stream);
    if (!intake.mayDivertFrom(this.#log, tenant, stream)) {
      if (qosOf(slab.bytes[offset]) === 0) context.counts[DROP.notStored] += 1;
      this.#finishKept(run, APPENDED.full);
      return;
    }
    if (id !== null) receive(id);
    const record = divertedFrame(slab.bytes.subarray(offset, offset + length), version, note.origin, fault);
    let waits = 2;
    let isLost = false;
    const settle = (): void => {
      waits -= 1;
      if (waits === 0) this.#finishKept(run, isLost ? APPENDED.failed : APPENDED.durable);
    };
    intake.divertFrom(this.#log, tenant, new DivertedWriter(stream, context.nowMs).add(record).finish(), settle);
    context.leadership.whenCommitted(this.#log.onDisk, settle, () => {
      isLost = true;
      settle();
    });
  }

  /** Delivers a run without a record, behind those that wait for the group's commit. A full disk must not hold it up. */
  #passBehind(borrowed: LoggedRun): void {
    const context = this.#context;
    const { journal, plans, run: view } = context;
    const log = this.#log;
    if ((borrowed.slab.bytes[borrowed.offset] & PUBLISH_RETAIN) !== 0) retainPassing(context, borrowed);
    if (log.writtenCommit > log.durableCommit && journal.state === 'writable') {
      context.publishes.waiting.add(borrowed, log, null, 0, 0, plans.version);
      return;
    }
    const run = keep(borrowed); // A delivery may cause another publish.
    const { slab, offset, tenant, receipt } = run;
    view.set(slab.space, slab.bytes, offset, run.length, run.count, run.version);
    view.orderUs = run.orderUs;
    view.publisherHash = run.publisherHash;
    view.publisherFront = run.from;
    view.publisher = run.publisher;
    view.follows = run.follows;
    loadLocalPublisher(view, receipt);
    const plan = plans.ofFrame(tenant, slab.bytes, offset);
    spread(context, view.connection < 0 ? null : (receipt?.connection ?? null), tenant, plan);
    context.flow.answerWaits.afterPassing(plan.audience, () => this.#finishKept(run, APPENDED.durable));
  }

  /** @param isRetained the run's last message is retained in the same entry. */
  append(run: LoggedRun, isRetained = false): void {
    const { target } = run;
    const durable = this.#filtersOf(run);
    const partition = this.#log.partition(target.stream, target.partition, target.settings);
    const batch = partition.open(this.#context.nowMs, durable.length > 0); // A session takes a lower sequence than its last for one that it had.
    const recordIndex = batch.count;
    // A retained message that is rebuilt from its record needs its time of arrival (retained/write-order.ts).
    this.#write(batch, run, durable.length > 0 || isRetained);
    this.#awaitCommit(run, batch, recordIndex, durable, isRetained);
  }

  #appendHeld({ run, recordIndex, batch }: HeldRun, isRetained: boolean): void {
    const { target } = run;
    assert(batch.uploaded !== null, 'the batch is in the remote store');
    batch.appended ??= this.#log.partition(target.stream, target.partition, target.settings).appendReference(batch.uploaded, false);
    this.#awaitCommit(run, batch.appended, recordIndex, this.#filtersOf(run), isRetained);
  }

  /** The filters that index the run. QoS 0 messages are not indexed, so that they cannot push QoS 1 and 2 messages out of a queue. */
  #filtersOf(run: LoggedRun): readonly string[] {
    const { bytes } = run.slab;
    run.plan ??= this.#context.plans.ofFrame(run.tenant, bytes, run.offset);
    return (bytes[run.offset] & PUBLISH_QOS_MASK) === 0 ? NO_FILTERS : run.plan.indexesIn(run.target.group);
  }

  #write(sink: RecordSink, run: LoggedRun, hasOrder: boolean): void {
    const { offset, length, count, version, target } = run;
    const { bytes } = run.slab;
    const { nowMs } = this.#context;
    const mayBeBare = count === 1 && !hasOrder && target.keyIsTopic && run.note === null && run.own === 0;
    if (mayBeBare && appendBareFrame(sink, bytes, offset, length, version, nowMs)) return;
    arrival.orderUs = hasOrder ? run.orderUs : 0;
    arrival.origin = run.note?.origin ?? null;
    arrival.own = run.own;
    arrival.isForOwn = run.isForOwn;
    // A frame with properties is a run by itself.
    if (version === 5 && !isPlainFrame(bytes, offset)) appendFrame(sink, target, bytes, offset, length, version, nowMs, arrival);
    else appendPlainRun(sink, target, bytes, offset, count, version, nowMs, arrival);
  }

  /** A copy was fed when its record was handed out. */
  #feed(feed: TopicFeed, { tenant, slab, offset, count, version, target }: LoggedRun): void {
    if (isOfCopies(target.partition) || !feed.wants(tenant.name, null)) return;
    feed.takeLogged(
      this.#log,
      { tenant: tenant.name, topic: topicOfFrame(slab.bytes, offset) },
      { bytes: slab.bytes, offset, count, version },
    );
  }

  #index(run: LoggedRun, batch: OpenBatch, recordIndex: number, names: readonly string[]): void {
    if (!names.some(isShape)) {
      for (let at = 0; at < names.length; at += 1) this.#log.openIndex(names[at]).add(batch, recordIndex, run.count);
      return;
    }
    const routing = routingOfFrame(run.tenant, run.slab.bytes, run.offset);
    const indexesMax = indexesMaxOf(this.#context.limits, this.#context.broker.filters.shaped);
    for (const index of openIndexes(this.#log, names, routing, indexesMax)) index.add(batch, recordIndex, run.count);
  }

  /** The run's records are in the batch, from `recordIndex` on. */
  #awaitCommit(run: LoggedRun, batch: OpenBatch, recordIndex: number, durable: readonly string[], isRetained: boolean): void {
    const context = this.#context;
    const { journal, limits } = context;
    const { waiting } = context.publishes;
    const { receipt } = run;
    context.observers.commitTimes.note(batch.commit);
    // Filters of durable sessions that match get the records in their indexes.
    if (durable.length > 0) this.#index(run, batch, recordIndex, durable);
    if (context.publishes.feed !== null) this.#feed(context.publishes.feed, run);
    // The stream's owner may have chosen to lose the last milliseconds in a crash rather than to wait for the disk.
    const isEarly = run.target.settings.flush === 'interval' || limits.acknowledgesBeforeFlush;
    const page = waiting.add(run, this.#log, batch, recordIndex, isEarly ? IS_EARLY : 0, context.plans.version);
    const row = waiting.lastRow;
    if (isRetained) retainWithRun(context, run, batch, page, row);
    if (receipt !== null) {
      const { connection } = receipt;
      if (connection === null) receipt.recordOffset = batch.baseOffset + recordIndex;
      else if (journal.pendingBytes > limits.journalPendingBytesMax) context.flow.throttle.holdForJournal(connection);
      if (isEarly) receipt.users += 1;
    }
    if (isEarly) endWait(context, page, row, 0);
  }
}

/** Copies the description of a run that is answered later, and keeps its frames until the copy releases them. */
function keep(run: LoggedRun): LoggedRun {
  run.slab.users += 1;
  return run.copy();
}
