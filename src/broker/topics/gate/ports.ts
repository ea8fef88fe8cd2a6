import type { BanVerdict, Identity } from '../../../auth/ports.js';
import type { EntryName, GateRefusal } from '../../../base/entries.js';
import type { GroupLog } from '../../../journal/ports.js';

/** The sender of a request. The fields that its entry does not know are empty. */
export type Caller = Pick<Identity, 'tenant' | 'user' | 'clientId' | 'address' | 'account' | 'loggedInAs'>;

/** Messages of an entry that has no connection which the broker could pause. */
export interface GateRequest {
  readonly entry: EntryName;
  readonly caller: Caller;
  readonly direction: 'in' | 'out';
  readonly messages: number;
  readonly bytes: number;
}

/** Counts delayed and transactional messages to the storage of their tenants. Each change commits with the open entry of `log`. */
export interface HeldBytes {
  /** @param tenant its name, or its number. @param untilMs the latest time at which the message is due. */
  add(log: GroupLog, tenant: string | number, bytes: number, untilMs: number): void;
  remove(log: GroupLog, tenant: string | number, bytes: number): void;
}

/** See README.md. Call it within a turn. */
export interface Gate {
  readonly held: HeldBytes;
  /** Finds a ban in the caller's tenant, or in the tenant that has its account. */
  banOf(caller: Caller): BanVerdict | null;
  /** Like `banOf`, but audits a ban as a refusal. */
  refuseIfBanned(caller: Caller): BanVerdict | null;
  /** Applies bans and rates. An admitted request is counted against the rates, and a refused one is not. */
  admit(request: GateRequest): GateRefusal | null;
  /** Counts messages whose size was not known when their request was admitted. */
  charge(request: GateRequest): void;
  /** Whether messages that would be stored must be refused. Hot paths read the same answer from `Tenant.isStorageFull`. */
  isStorageFull(tenant: string): boolean;
  /** The bytes that this shard has in streams, queues and held messages, by tenant. */
  storedBytes(): ReadonlyMap<string, number>;
  /** Every 100 ms. */
  onTick(): void;
  /** Releases the quota rows that the gate holds, when the shard ends. */
  close(): void;
}

/** A caller without a user: a source or an operator. */
export function callerIn(tenant: string, address = ''): Caller {
  return { tenant, user: '', clientId: '', address };
}
