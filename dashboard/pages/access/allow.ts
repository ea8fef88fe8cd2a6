import { ask } from '../../api/ask.js';

/* Rules that go with a new user. */

/** Behind all others. */
const LAST = 1_000_000;

/** Filters with spaces between them; empty: none. @throws Problem. */
export async function allowUser(
  tenant: string,
  user: string,
  filters: { readonly publish: string; readonly subscribe: string },
): Promise<void> {
  for (const [action, text] of Object.entries(filters)) {
    for (const [place, filter] of text.split(/\s+/).filter(Boolean).entries())
      await ask('mqtt-acl-rule-put', {
        name: `${user} ${action} ${place + 1}`,
        tenant,
        permission: 'allow',
        principal: { kind: 'user', value: user },
        actions: [action],
        filter,
      });
  }
}

/** With the first rule everything that no rule allows is forbidden: this keeps it as it is. @throws Problem. */
export async function allowOthers(tenant: string): Promise<void> {
  await ask('mqtt-acl-rule-put', { name: 'the-rest', tenant, permission: 'allow', filter: '#', order: LAST });
}
