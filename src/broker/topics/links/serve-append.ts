import type { LogTarget, ShardId } from '../../core/model.js';
import type { ShardContext } from '../context.js';
import { isDirect } from '../direct/ports.js';
import { decodeNote } from '../intake/run-note.js';
import { APPEND_PARTITION, APPEND_STREAM, RUN_LENGTH, RUN_OFFSET, RUN_TENANT, RUN_WORDS, type RunRows } from '../messages/run-rows.js';
import { APPENDED } from '../publish/appended.js';
import { finish } from '../publish/settle.js';
import { logOfFrame, routingOfFrame } from '../routes/route.js';
import type { Tenant } from '../tenants/tenants.js';

/** Appends a batch of runs that the clients of another shard have published. Their frames are adjacent, and are staged with one copy. */
export function onAppends(context: ShardContext, from: ShardId, { words, bytes }: RunRows, first: number, end: number): void {
  const { tenants } = context;
  const { staging, loggedRun: run } = context.publishes;
  const start = words[first + RUN_OFFSET];
  const last = end - RUN_WORDS;
  const slab = staging.take(bytes, start, words[last + RUN_OFFSET] + words[last + RUN_LENGTH] - start);
  const shift = staging.offset - start;
  let tenant: Tenant | null = null;
  for (let at = first; at < end; at += RUN_WORDS) {
    const offset = words[at + RUN_OFFSET];
    if (tenant?.number !== words[at + RUN_TENANT]) tenant = tenants.ofNumber(words[at + RUN_TENANT]);
    const target =
      tenant === null ? null : targetOf(context, tenant, words[at + APPEND_STREAM], words[at + APPEND_PARTITION], bytes, offset);
    run.readRow(words, at);
    run.receipt = null;
    run.from = from;
    const group = target === null ? undefined : context.led.get(target.group);
    if (tenant === null || target === null || group === undefined) {
      finish(context, run, tenant !== null && target === null ? APPENDED.returned : APPENDED.failed);
      continue;
    }
    const ownSlab = isDirect(target) ? staging.take(bytes, offset, run.length, true) : null;
    run.slab = ownSlab ?? slab;
    run.offset = ownSlab === null ? offset + shift : staging.offset;
    run.tenant = tenant;
    run.target = target;
    run.note =
      run.length === words[at + RUN_LENGTH] ? null : decodeNote(bytes.subarray(offset + run.length, offset + words[at + RUN_LENGTH]));
    group.appends.offer(run);
    if (ownSlab !== null) staging.release(ownSlab);
  }
  staging.release(slab);
}

/** The partition that the publisher's shard chose, which may not have heard of the latest change of streams. Null if its stream has been deleted. */
function targetOf(
  context: ShardContext,
  tenant: Tenant,
  stream: number,
  partition: number,
  bytes: Uint8Array,
  offset: number,
): LogTarget | null {
  const log = logOfFrame(context, tenant, bytes, offset);
  if (log?.stream === stream && log.partition === partition) return log;
  const late = context.broker.filters.versions.lateLog(routingOfFrame(tenant, bytes, offset), stream, partition);
  return late && { ...late, isLate: true };
}
