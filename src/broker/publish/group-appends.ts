import { assert } from '../../base/assert.js';
import type { GroupLog } from '../../journal/ports.js';
import { PUBLISH_RETAIN } from '../../wire/frame/constants.js';
import { packetIdOf, qosOf } from '../../wire/frame/frame.js';
import type { PendingRun } from '../clients/pending-runs.js';
import type { ShardContext } from '../context.js';
import { answerRepetition, isReceived, receive } from '../cursors/received-ids.js';
import { throttleByJournal } from '../flow/throttle.js';
import { type Arrival, appendFrame, appendPlainRun } from '../messages/append-record.js';
import type { LogTarget } from '../model.js';
import { APPENDED } from './appended.js';
import { deliverPending } from './committed-runs.js';
import { filtersIn } from './late-appends.js';
import type { RunAppends } from './ports.js';
import { retainPassing, retainWithRun } from './retain-with-run.js';
import { finish, settle } from './settle.js';
import { routeOf } from './spread.js';

const NO_FILTERS: readonly string[] = [];
/** Describes the run that is being appended. It is reused for every run. */
const arrival: { -readonly [Field in keyof Arrival]: Arrival[Field] } = { orderUs: 0, own: 0, isForOwn: false };

/** Appends runs to one log group that this shard leads, whichever front their publisher has. */
export class GroupAppends implements RunAppends {
  readonly #context: ShardContext;
  readonly #log: GroupLog;

  constructor(context: ShardContext, log: GroupLog) {
    this.#context = context;
    this.#log = log;
  }

  offer(pending: PendingRun, target: LogTarget, hasProperties: boolean): void {
    const context = this.#context;
    const { journal } = context;
    const { slab, offset } = pending;
    assert(slab !== null, 'the frames are staged');
    pending.users += 1;
    if (qosOf(slab.bytes[offset]) === 0 && !target.takesQos0) {
      this.#passBehind(pending);
      return;
    }
    const id = pending.sessionUid === 0 ? null : { log: this.#log, session: pending.sessionUid, packetId: packetIdOf(slab.bytes, offset) };
    if (id !== null && isReceived(id)) {
      answerRepetition(context, id, (isStored) => finish(context, pending, isStored ? APPENDED.durable : APPENDED.full));
      return;
    }
    if (journal.state !== 'writable') {
      finish(context, pending, journal.state === 'full' ? APPENDED.full : APPENDED.failed);
      return;
    }
    if ((slab.bytes[offset] & PUBLISH_RETAIN) !== 0 && !retainWithRun(context, pending, this.#log.onDisk)) {
      finish(context, pending, APPENDED.full);
      return;
    }
    if (id !== null) receive(id);
    this.append(pending, target, hasProperties);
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
    const context = this.#context;
    const { journal } = context;
    const { slab, offset, length, count, version } = pending;
    assert(slab !== null, 'the frames are staged');
    // QoS 0 waits for nobody, and must not take the room of what does.
    const route = pending.tenant === null || qosOf(slab.bytes[offset]) === 0 ? null : routeOf(context, pending.tenant, pending.topic);
    const durable = route === null ? NO_FILTERS : filtersIn(context, route, target.group);
    const partition = this.#log.partition(target.stream, target.partition, target.settings);
    const batch = partition.open(context.nowMs, durable.length > 0); // A session takes a lower sequence than its last for one that it had.
    pending.batch = batch;
    pending.recordIndex = batch.count;
    context.commitTimes.note(batch.commit);
    arrival.orderUs = durable.length === 0 ? 0 : pending.orderUs;
    arrival.own = pending.own;
    arrival.isForOwn = pending.isForOwn;
    if (hasProperties) appendFrame(batch, target, slab.bytes, offset, length, version, context.nowMs, arrival);
    else appendPlainRun(batch, target, slab.bytes, offset, count, version, context.nowMs, arrival);
    // Filters of durable sessions that match get the records in their indexes.
    for (const filter of durable) partition.group.openIndex(filter).add(batch, pending.recordIndex, count);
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
