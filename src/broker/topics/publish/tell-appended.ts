import type { ShardContext } from '../context.js';
import type { LoggedRun } from './logged-run.js';
import { tellTaps } from './spread.js';

/** The run of a client of this shard is durable on another one, which delivers it. Listeners hear of it from here, where it is known whose it is. */
export function tellAppended(context: ShardContext, { slab, tenant, receipt, offset, length, count, version }: LoggedRun): void {
  if (receipt === null || receipt.connection === null) return;
  const { run } = context;
  run.set(slab.space, slab.bytes, offset, length, count, version);
  run.session = receipt.session;
  tellTaps(context, tenant);
}
