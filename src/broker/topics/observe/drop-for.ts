import { DROP } from '../../../telemetry/metrics/drops.js';
import type { ConnectionId } from '../../../transport/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';

/** Messages of a session are dropped: counted for the shard, and for the session. Allocates once for a session. */
export function dropFor(context: ShardContext, session: Session, slot: number, count: number): void {
  if (count === 0) return;
  context.counts[slot] += count;
  noteDrop(context, session, slot, count);
}

/** The transport left out a client that does not read fast enough, and has counted that for the shard. */
export function passedOver(context: ShardContext, connection: ConnectionId, count: number): void {
  const session = context.connections[connection]?.session ?? null;
  if (session !== null) noteDrop(context, session, DROP.congested, count);
}

function noteDrop(context: ShardContext, session: Session, slot: number, count: number): void {
  session.openDrops().add(slot, count, context.nowMs);
}
