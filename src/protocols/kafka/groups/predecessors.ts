import { pack, unpack } from 'msgpackr';
import type { ShardContext } from '../../../broker/topics/context.js';
import type { GroupLog } from '../../../journal/ports.js';

/*
  Consumer groups and transactional ids are stored under the name of their tenant. A home that misses the deletion of a tenant, or loses
  that commit, would hand them to the next tenant of that name. Numbers of tenants only grow, so one row says which it has met (format 22):

    tenant-met   the kind of state   the highest number of a tenant whose predecessors' state is removed, as msgpack
*/
const TABLE = 'tenant-met';

/** Calls `forget` if the home has not yet met some tenants that have the names of deleted ones. It must remove their state in this entry. */
export function forgetPredecessors(
  { facts }: ShardContext['tenants'],
  home: GroupLog,
  kind: 'groups' | 'transactional-ids',
  forget: (isMeant: (tenant: string) => boolean) => void,
): void {
  const row = home.table(TABLE).get(kind);
  const met = row === undefined ? 0 : (unpack(row) as number);
  const names = new Set<string>();
  let highest = met;
  for (const [name, { number, firstNumber }] of facts) {
    if (firstNumber === undefined || number <= met) continue;
    names.add(name);
    highest = Math.max(highest, number);
  }
  if (names.size === 0) return;
  forget((tenant) => names.has(tenant));
  home.table(TABLE).put(kind, pack(highest));
}
