import type { Client } from './client.js';

/* What clients may do with topics, groups and transactional ids is the same for all protocols: broker/topics/streams/rights.ts. */

/** Passwords, rules and quotas of a tenant are seen and changed by its superusers. */
export function isSuperuser({ identity }: Client): boolean {
  return identity?.isSuperuser === true;
}

/** Who changed something, for the audit log. */
export function nameOf({ identity, tenantName, address }: Client): string {
  return `kafka ${tenantName}@${identity?.user ?? ''} ${address}`;
}
