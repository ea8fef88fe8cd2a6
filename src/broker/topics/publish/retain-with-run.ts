import { assert } from '../../../base/assert.js';
import { DEFAULT_TENANT, routingName } from '../../../base/tenant-names.js';
import type { GroupLog } from '../../../journal/ports.js';
import { framesLength, qosOf, topicOfFrame } from '../../../wire/frame/frame.js';
import type { PendingRun } from '../clients/pending-runs.js';
import type { ShardContext } from '../context.js';
import { ChangeView, type RetainedChange } from '../retained/change-batch.js';
import { retainDirectly, retainedOf, retainFrom } from '../retained/retain.js';
import { drop, settle } from './settle.js';

const last = new ChangeView();

/**
 * Retains the last message of a run that is about to be appended, in the same entry. Its acknowledgement waits for the store.
 * @returns false if it cannot be retained soon. Nothing was written then, and the run must be refused.
 */
export function retainWithRun(context: ShardContext, pending: PendingRun, source: GroupLog): boolean {
  const { outbox, retainedBatches, nowMs } = context;
  const change = lastOf(pending, nowMs);
  const target = retainedBatches.targetOf(change);
  if (!outbox.hasRoom(source) || outbox.isStalled(source, target.group)) {
    // No acknowledgement slows QoS 0 down, and nobody would send it again.
    const isQos0 = qosOf(change.bytes[change.offset]) === 0;
    if (isQos0) retainPassing(context, pending);
    return isQos0;
  }
  pending.waits += 1;
  pending.users += 1;
  const batch = retainedBatches.addLogged(source, target, change, nowMs);
  if (batch === null) retainFrom(context, source, copyOf(change), releaseOf(context, [pending]));
  else {
    if (batch.runs.length === 0) batch.awaitLast(releaseOf(context, batch.runs));
    batch.runs.push(pending);
  }
  return true;
}

/** Retains the last message of a run of QoS 0 without an outbox. */
export function retainPassing(context: ShardContext, pending: PendingRun): void {
  retainDirectly(context, { ...copyOf(lastOf(pending, context.nowMs)), isBestEffort: true }, () => {});
}

/** Makes the callback that ends the runs' wait for the store. */
function releaseOf(context: ShardContext, runs: readonly PendingRun[]): () => void {
  return () => {
    for (const pending of runs) {
      settle(context, pending);
      drop(context, pending);
    }
  };
}

/** Describes the run's last frame. The result is valid until the next call. */
function lastOf({ slab, tenant, offset, length, count, version, orderUs }: PendingRun, nowMs: number): ChangeView {
  assert(slab !== null && tenant !== null, 'a run for a log is staged, and has a tenant');
  const skipped = framesLength(slab.bytes, offset, count - 1);
  last.key = tenant.name === DEFAULT_TENANT ? '' : routingName(tenant.name, topicOfFrame(slab.bytes, offset));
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
