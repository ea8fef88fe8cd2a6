import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACL_RULES, type AclRule } from '../../../../../src/admin/questions/mqtt-access.js';
import { ACCESS_TEST, type AccessTestAnswer, type AccessTestAsk } from '../../../../../src/admin/questions/mqtt-access-test.js';
import { ACCESS_ACTION_WORDS } from '../../../../../src/base/access-actions.js';
import { withSharedNode } from '../../../shared-node.js';

/* What `acl test` says of things that have a name. test/protocols/kafka/rights.test.ts has what the broker then does. */

test('access test: every action that a rule can have can be tested, and the answer is what Kafka clients get', async () => {
  await withSharedNode(async (node) => {
    const rule = (name: string, actions: AclRule['actions'], filter: string): Promise<object> =>
      node.query({ verb: 'ask', question: ACL_RULES.put.name, ask: { name, permission: 'allow', actions, filter } });
    const tested = async (action: AccessTestAsk['action'], topic: string): Promise<AccessTestAnswer> => {
      const answer = await node.query({ verb: 'ask', question: ACCESS_TEST.name, ask: { action, topic, user: 'ann' } });
      return ACCESS_TEST.answers.parse(answer);
    };
    const verdictOf = async (action: AccessTestAsk['action'], topic: string): Promise<unknown[]> => {
      const { verdict, rules } = await tested(action, topic);
      return [verdict, ...rules];
    };
    for (const action of ACCESS_ACTION_WORDS) assert.deepEqual(await verdictOf(action, 'orders'), ['allow'], `${action} without rules`);

    await rule('reads', ['read-stream'], 'orders');
    assert.deepEqual(await verdictOf('read-stream', 'orders'), ['allow', 'reads']);
    assert.deepEqual(await verdictOf('write-stream', 'orders'), ['deny']);
    assert.deepEqual(await verdictOf('delete-stream', 'orders'), ['deny']);
    assert.match(
      (await tested('describe-stream', 'orders')).sentence,
      /^no rule is about seeing orders, but other rules let the client use it$/,
    );
    assert.deepEqual(await verdictOf('use-group', 'billing'), ['allow'], 'groups have no rule yet');

    await rule('topics', ['publish'], 'orders');
    assert.deepEqual(await verdictOf('write-stream', 'orders'), ['allow'], 'its messages are of the topic "orders"');
    assert.match((await tested('write-stream', 'orders')).sentence, /rules allow all MQTT topics whose messages are in it/);
    assert.deepEqual(await verdictOf('write-stream', 'others'), ['deny']);

    await rule('groups', ['delete-group'], 'billing-*');
    assert.deepEqual(await verdictOf('delete-group', 'billing-eu'), ['allow', 'groups']);
    assert.deepEqual(await verdictOf('describe-group', 'billing-eu'), ['allow']);
    assert.deepEqual(await verdictOf('use-group', 'billing-eu'), ['deny']);
  });
});
