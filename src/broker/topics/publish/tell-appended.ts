import type { PendingRun } from '../clients/pending-runs.js';
import type { ShardContext } from '../context.js';
import { tellTaps } from './spread.js';

/** The run of a client of this shard is durable on another one, which delivers it. Listeners hear of it from here, where it is known whose it is. */
export function tellAppended(context: ShardContext, pending: PendingRun): void {
  const { slab, tenant, connection, session, offset, length, count, version } = pending;
  if (connection === null || slab === null || tenant === null) return;
  const { run } = context;
  run.set(slab.space, slab.bytes, offset, length, count, version);
  run.session = session;
  tellTaps(context, tenant);
}
