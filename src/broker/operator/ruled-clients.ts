import type { ShardContext } from '../topics/context.js';
import { ANY_CLIENT, forEachConnection } from './matching-connections.js';

/**
 * Counts the connected clients of a tenant, of any protocol, that its first rule would restrict. No rule applies to superusers, and
 * clients whose authentication source gave them rules are restricted already.
 */
async function countRuledClients(context: ShardContext, { tenant }: { readonly tenant: string }): Promise<number> {
  let count = 0;
  await forEachConnection(context, ANY_CLIENT, ({ identity }) => {
    if (identity.tenant === tenant && !identity.isSuperuser && identity.rules === null) count += 1;
  });
  return count;
}

export const RULED_CLIENT_QUERIES = [{ name: 'ruled-clients', on: 'all', isRepeatable: true, run: countRuledClients }] as const;
