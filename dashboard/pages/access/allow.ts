import type { RuleTestAnswer } from '../../../src/admin/questions/rule-tests.js';
import { ask } from '../../api/ask.js';

/* Rules that go with a new user. */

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

/** Saves the rules that keep everything else open. AMQP's come first, because the other one would close its queues. @throws Problem. */
export async function allowRest({ rest }: RuleTestAnswer): Promise<void> {
  if (rest === null) return;
  for (const rule of [...rest.amqpRules, rest.rule]) await ask('mqtt-acl-rule-put', rule);
}
