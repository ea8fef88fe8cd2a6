import { assert } from '../../base/assert.js';
import type { GroupLog } from '../../journal/ports.js';
import { qosOf } from '../../wire/frame/frame.js';
import type { PendingRun } from '../clients/pending-runs.js';
import type { ShardContext } from '../context.js';
import { mayRetainFrom, retainDirectly, retainedOf, retainFrom } from '../retained/retain.js';
import type { RetainedChange } from '../retained/retained-group.js';
import { routingOfFrame } from '../routes/route.js';
import { drop, settle } from './settle.js';

/**
 * Retains the last message of a run that is about to be appended, in the same entry. Its acknowledgement waits for the store.
 * @returns false if it cannot be retained. Nothing was written then, and the run must be refused.
 */
export function retainWithRun(context: ShardContext, pending: PendingRun, source: GroupLog): boolean {
  const change = changeOf(context, pending);
  if (!mayRetainFrom(context, source, change.topic)) {
    // No acknowledgement slows QoS 0 down, and nobody would send it again.
    const isQos0 = pending.slab !== null && qosOf(pending.slab.bytes[pending.offset]) === 0;
    if (isQos0) retainPassing(context, pending);
    return isQos0;
  }
  pending.waits += 1;
  pending.users += 1;
  retainFrom(context, source, change, () => {
    settle(context, pending);
    drop(context, pending);
  });
  return true;
}

/** Retains the last message of a run of QoS 0 without an outbox. */
export function retainPassing(context: ShardContext, pending: PendingRun): void {
  retainDirectly(context, { ...changeOf(context, pending), isBestEffort: true }, () => {});
}

function changeOf(context: ShardContext, pending: PendingRun): RetainedChange {
  const { slab, tenant, offset, length, count, version, orderUs } = pending;
  assert(slab !== null && tenant !== null, 'a run for a log is staged, and has a tenant');
  const topic = routingOfFrame(tenant, slab.bytes, offset);
  return { topic, message: retainedOf(topic, { bytes: slab.bytes, offset, length, count, version }, context.nowMs), orderUs };
}
