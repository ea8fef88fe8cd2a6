import { DEFAULT_TENANT, routingName } from '../../../base/tenant-names.js';
import type { GroupLog, OpenBatch } from '../../../journal/ports.js';
import { framesLength, qosOf, topicOfFrame } from '../../../wire/frame/frame.js';
import type { ShardContext } from '../context.js';
import type { ChangeView, RetainedChange } from '../retained/change-batch.js';
import { retainDirectly, retainedOf } from '../retained/retain.js';
import { endWait } from './committed-runs.js';
import type { LoggedRun } from './logged-run.js';
import { WAITS_FOR_RETAINED, type WaitingPage } from './waiting-runs.js';

/**
 * Decides how the last message of a run that is about to be appended is retained.
 * @returns `refuse` if that is not possible soon, and `none` if it has been sent to its store without the outbox.
 */
export function chooseRetaining(context: ShardContext, run: LoggedRun, source: GroupLog): 'with-entry' | 'none' | 'refuse' {
  const { outbox, retainedBatches } = context;
  const isStalled = outbox.hasStalledLine(source) && outbox.isStalled(source, retainedBatches.targetOf(lastOf(context, run)).group);
  if (outbox.hasRoom(source) && !isStalled) return 'with-entry';
  if (qosOf(run.slab.bytes[run.offset]) > 0) return 'refuse';
  // QoS 0 has no acknowledgement that could slow its publisher down, and the publisher would not repeat a refused message.
  retainPassing(context, run);
  return 'none';
}

/** Retains the last message of a run in the entry of its records. The row of the run waits for the store, unless its batch lingers. */
export function retainWithRun(context: ShardContext, run: LoggedRun, records: OpenBatch, page: WaitingPage, row: number): void {
  const { retainedBatches, nowMs } = context;
  const source = records.partition.group.onDisk;
  const change = lastOf(context, run);
  const batch = retainedBatches.addRecorded(source, run, records, change, nowMs);
  if (batch.lingers) return;
  page.states[row] |= WAITS_FOR_RETAINED;
  if (batch.rows.length === 0) batch.awaitLast(releaseOf(context, batch.pages, batch.rows));
  batch.pages.push(page);
  batch.rows.push(row);
}

/** Retains the last message of a run of QoS 0 without an outbox. */
export function retainPassing(context: ShardContext, run: LoggedRun): void {
  retainDirectly(context, { ...copyOf(lastOf(context, run)), isBestEffort: true }, () => {});
}

/** Makes the callback that ends the rows' wait for the store. */
function releaseOf(context: ShardContext, pages: readonly WaitingPage[], rows: readonly number[]): () => void {
  return () => {
    for (let at = 0; at < rows.length; at += 1) endWait(context, pages[at], rows[at], WAITS_FOR_RETAINED);
  };
}

/** Describes the run's last frame. The result is valid until the next call. */
function lastOf({ retainedBatches, tenants, nowMs }: ShardContext, run: LoggedRun): ChangeView {
  const { slab, tenant, offset, length, count, version, orderUs } = run;
  const last = retainedBatches.change;
  const skipped = framesLength(slab.bytes, offset, count - 1);
  last.key = tenant.name === DEFAULT_TENANT ? '' : routingName(tenant.name, topicOfFrame(slab.bytes, offset));
  last.tenantNumber = tenants.numberToStore(tenant.name);
  last.bytes = slab.bytes;
  last.offset = offset + skipped;
  last.length = length - skipped;
  last.version = version;
  last.receivedAtMs = nowMs;
  last.orderUs = orderUs;
  return last;
}

function copyOf({ key, bytes, offset, length, version, receivedAtMs, orderUs }: ChangeView): RetainedChange {
  const topic = key === '' ? topicOfFrame(bytes, offset) : key;
  return { topic, message: retainedOf(topic, { bytes, offset, length, count: 1, version }, receivedAtMs), orderUs };
}
