import type { ClientSummary, ClientUse, ConnectedSort } from './ports.js';

/* Adds up the connections of one client: first on each shard, then on main. */

/** @param sum undefined for the first part. */
export function addRanks(sort: ConnectedSort, sum: number | undefined, value: number): number {
  if (sum === undefined) return value;
  return sort === 'connectedAtMs' ? Math.min(sum, value) : sum + value;
}

/** The user, address, listener and software of the sum are those of the oldest connection. */
export function addClient(sum: ClientSummary | undefined, part: ClientSummary): ClientSummary {
  if (sum === undefined) return part;
  const [older, newer] = sum.connectedAtMs <= part.connectedAtMs ? [sum, part] : [part, sum];
  return {
    ...older,
    software: older.software || newer.software,
    connections: sum.connections + part.connections,
    hasOtherUsers: sum.hasOtherUsers || part.hasOtherUsers || sum.user !== part.user,
    hasOtherAddresses: sum.hasOtherAddresses || part.hasOtherAddresses || sum.address !== part.address,
    messagesIn: sum.messagesIn + part.messagesIn,
    messagesOut: sum.messagesOut + part.messagesOut,
    bytesIn: sum.bytesIn + part.bytesIn,
    bytesOut: sum.bytesOut + part.bytesOut,
    messagesInRate: sum.messagesInRate + part.messagesInRate,
    messagesOutRate: sum.messagesOutRate + part.messagesOutRate,
    bytesInRate: sum.bytesInRate + part.bytesInRate,
    bytesOutRate: sum.bytesOutRate + part.bytesOutRate,
    lastActivityAtMs: Math.max(sum.lastActivityAtMs, part.lastActivityAtMs),
    queued: sum.queued + part.queued,
    inFlight: sum.inFlight + part.inFlight,
    drops: sum.drops + part.drops,
    refused: sum.refused + part.refused,
  };
}

/** Adds a use to the sums, which are kept by action and name. */
export function addUse(sums: Map<string, ClientUse>, use: ClientUse): void {
  const key = `${use.action} ${use.name}`;
  const sum = sums.get(key);
  if (sum === undefined) sums.set(key, use);
  else if (sum.lastAtMs !== null)
    sums.set(key, {
      ...sum,
      messagesRate: sum.messagesRate === null ? null : sum.messagesRate + (use.messagesRate ?? 0),
      lastAtMs: Math.max(sum.lastAtMs, use.lastAtMs ?? 0),
    });
}
