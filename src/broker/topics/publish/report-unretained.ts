import { assert } from '../../../base/assert.js';
import type { ConnectionId } from '../../../transport/ports.js';
import type { Receipt } from '../clients/receipts.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { askRetainedRoom, retainedOf } from '../retained/retain.js';
import { routingOfFrame } from '../routes/route.js';

/*
  An outbox does not report what its receiver refuses, so a publisher would not hear that a limit has kept its message from being retained.
  Near a limit, the front therefore asks the store before it answers. The store has seen the message by then. If it has room for that
  message, which it always has for one that it holds, the publish is acknowledged. Far from all limits a publish costs no request.
*/

/** Whether the publisher of the retained run in `context.run` is told. */
export function reportsUnretained(context: ShardContext, connectionId: ConnectionId, session: Session): boolean {
  const { limits, run, broker } = context;
  if (!limits.reportsUnretained || run.version !== 5) return false;
  if (!broker.retained.mayRefuse(session.tenant, run.length)) return false;
  // A bridge takes the refusal to mean "try later", and would repeat the message without end.
  if (context.originOf(connectionId).internal !== undefined) return false;
  // A refusal frees the packet identifier. A persistent session that misses it would send the message again, and it would arrive twice.
  return run.qos === 1 || (run.qos === 2 && session.durable === null);
}

/** Finds out whether the last message of a stored run was refused. An outcome that cannot be learned counts as not refused. */
export function checkRetained(context: ShardContext, receipt: Receipt, done: (isRefused: boolean) => void): void {
  const { slab, tenant, offset, length, count, version } = receipt;
  assert(slab !== null && tenant !== null, 'the receipt of a run has its frames');
  const topic = routingOfFrame(tenant, slab.bytes, offset);
  const message = retainedOf(topic, { bytes: slab.bytes, offset, length, count, version }, context.nowMs);
  if (message === null) done(false);
  else askRetainedRoom(context, topic, message.frame.length, (hasRoom) => done(hasRoom === false));
}
