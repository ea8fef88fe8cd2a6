import { ACL_RULES, BANS, USER_DELETE, USER_LIST } from '../../src/admin/questions/mqtt-access.js';
import { AUTO_SUBSCRIPTIONS, TENANT_CLEAR, TENANTS, TOPIC_REWRITES } from '../../src/admin/questions/mqtt-rules.js';
import { PAGE_MAX, type Question } from '../../src/admin/questions/question.js';
import { CREDENTIALS_MARK_KEY } from '../../src/metadata/ports.js';
import type { RunningNode } from '../../src/runtime/main/node.js';

const DEFAULT = 'default';
const USERS_AT_ONCE = 32;

/** Takes out of the catalogue what operators put there: tenants with all that is in them, users, rules and bans. Returns when all shards know. */
export async function emptyCatalogue(node: RunningNode): Promise<void> {
  const ask = askerOf(node);
  const all = { limit: PAGE_MAX };
  for (const { name, quotas } of (await ask(TENANTS.list, all)).items) {
    if (name !== DEFAULT) await ask(TENANT_CLEAR, { name });
    else if (Object.values(quotas).some((quota) => quota > 0)) await ask(TENANTS.put, { name });
  }
  // The first pass over the access rules leaves closing rules.
  for (const { list, delete: erase } of [ACL_RULES, ACL_RULES, TOPIC_REWRITES, AUTO_SUBSCRIPTIONS])
    for (const { tenant, name } of (await ask<object, { readonly items: readonly { tenant: string; name: string }[] }>(list, all)).items)
      await ask(erase, { tenant, name });
  for (const { tenant, kind, value } of (await ask(BANS.list, all)).items) await ask(BANS.delete, { tenant, kind, value });
  await forgetUsers(node);
}

/** Deletes all users, and the record that there were some, which keeps anonymous clients out. Returns when all shards know. */
export async function forgetUsers(node: RunningNode): Promise<void> {
  const ask = askerOf(node);
  const some = { limit: USERS_AT_ONCE };
  for (let users = await ask(USER_LIST, some); users.items.length > 0; users = await ask(USER_LIST, some))
    await Promise.all(users.items.map(({ tenant, name }) => ask(USER_DELETE, { tenant, name })));
  await node.metadata.propose([{ kind: 'delete-setting', key: CREDENTIALS_MARK_KEY, expected: null }]);
  await node.query({ verb: 'ask', question: 'stream-list', ask: {} }); // Changes come to the shards before questions.
}

function askerOf(node: RunningNode) {
  return async <A extends object, R extends object>(question: Question<A, R>, given: Partial<A>): Promise<R> =>
    question.answers.parse(await node.query({ verb: 'ask', question: question.name, ask: given }));
}
