import { BrokerError } from '../../base/errors.js';
import type { Caller } from './callers.js';

/*
  Divides the node's event streams among callers, so that no token or tenant can take them all. Streams with a message filter are scarcer (the
  node taps 16 filters), so they have shares of their own. Admins of all tenants are bound only by the node's limits.
*/

/** An open or requested event stream. */
export interface StreamClaim {
  readonly caller: Caller;
  readonly hasFilter: boolean;
}

const STREAMS_MAX = 32;
/** each: for one tenant, or one caller without a tenant. together: for all of those; the rest is reserved for admins. */
const SHARES = [
  { what: 'event streams', filtersOnly: false, each: 8, together: 24 },
  { what: 'event streams with a filter', filtersOnly: true, each: 4, together: 12 },
] as const;

/** @returns the error to answer with if the requested stream exceeds a limit, else null. */
export function refusalOfStream(open: readonly StreamClaim[], { caller, hasFilter }: StreamClaim): BrokerError | null {
  if (open.length >= STREAMS_MAX) return refusal(`${STREAMS_MAX} event streams are open`);
  const holder = holderOf(caller);
  if (holder === null) return null;
  for (const { what, filtersOnly, each, together } of SHARES) {
    if (filtersOnly && !hasFilter) continue;
    const holders = open.filter((claim) => claim.hasFilter || !filtersOnly).flatMap((claim) => holderOf(claim.caller) ?? []);
    if (holders.filter((other) => other === holder).length >= each) return refusal(`${holder} has ${each} ${what} open`);
    if (holders.length >= together) return refusal(`${together} ${what} are open, and the rest are reserved for admins`);
  }
  return null;
}

/** Whose share a stream counts against; null for an admin of all tenants. */
function holderOf({ name, role, tenant }: Caller): string | null {
  if (tenant !== null) return `tenant "${tenant}"`;
  return role === 'admin' ? null : `"${name}"`;
}

function refusal(why: string): BrokerError {
  return new BrokerError('RMQ-1033', `(${why})`, { cure: 'Close dashboard tabs or programs that read events' });
}
