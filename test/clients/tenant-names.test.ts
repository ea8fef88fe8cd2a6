import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../resilience/deadline.js';
import { sharedBroker } from './shared-broker.js';
import { admitAnonymous, connectOf, openTenant } from './tenant-client.js';

/* Special characters in a tenant's name must not give access to another tenant. */

const SETTINGS = ['http.enabled=true', 'http.port=0'];
/** These lists take a pattern as their `tenant`. */
const PATTERN_LISTS = ['clients', 'mqtt/clients', 'mqtt/sessions', 'mqtt/subscriptions', 'mqtt/shared', 'groups', 'groups?sort=lag'];

interface Description {
  readonly paths: Readonly<Record<string, { readonly get?: { readonly parameters: readonly { readonly required?: boolean }[] } }>>;
}

test('tenant names: an operator of the tenant a* sees nothing of acme, while a* stays a pattern for other operators', async (context) => {
  const node = await sharedBroker(...SETTINGS);
  const ask = (question: string, body: object): Promise<object> => node.query({ verb: 'ask', question, ask: body });
  const tokenOf = async (name: string, tenant: string | null): Promise<string> => {
    const answer = await ask('token-add', { name, role: 'admin', tenant });
    context.after(() => ask('token-delete', { name }));
    return 'token' in answer ? String(answer.token) : assert.fail('no token');
  };
  const get = (token: string, path: string): Promise<Response> =>
    fetch(`http://${node.httpAddress}${path}`, { headers: { authorization: `Bearer ${token}` } });
  const tenantsIn = async (token: string, list: string): Promise<string[]> => {
    const reply = await get(token, `/api/v1/${list}`);
    assert.equal(reply.status, 200, list);
    const { items } = (await reply.json()) as { items: { tenant: string }[] };
    return [...new Set(items.map(({ tenant }) => tenant))].sort();
  };

  const unrestricted = await tokenOf('unrestricted', null);
  await ask('mqtt-tenant-put', { name: 'a*' });
  await admitAnonymous(node, 'a*');
  const restricted = await tokenOf('restricted', 'a*');
  context.after(() => ask('mqtt-tenant-clear', { name: 'a*' }));
  await openTenant(context, node, 'acme');
  for (const tenant of ['a*', 'acme']) {
    const client = await connectOf(context, node, tenant, { clientId: 'sensor', properties: { sessionExpiryInterval: 60 } });
    await client.subscribeAsync(['news', '$share/workers/jobs'], { qos: 1 });
    await client.publishAsync('state', 'on', { qos: 1, retain: true });
    await ask('group-reset', { tenant, group: 'billing', topic: 'mqtt', partition: 0, to: 'earliest' });
  }

  for (const list of PATTERN_LISTS) {
    const filtered = `${list}${list.includes('?') ? '&' : '?'}tenant=a*`;
    await eventually(`${list} has both tenants`, async () => (await tenantsIn(unrestricted, filtered)).join() === 'a*,acme');
    assert.deepEqual(await tenantsIn(restricted, list), ['a*'], list);
    assert.deepEqual(await tenantsIn(restricted, filtered), ['a*'], filtered);
  }
  // Every list that the API describes is checked, so that a new one is too. The event stream never ends.
  const { paths } = (await (await get(unrestricted, '/api/openapi.json')).json()) as Description;
  const lists = Object.keys(paths).filter((path) => paths[path].get?.parameters.every(({ required }) => !required));
  assert.ok(lists.length > 20, `${lists.length} lists`);
  for (const path of lists.filter((list) => list !== '/api/v1/events'))
    assert.doesNotMatch(await (await get(restricted, path)).text(), /acme/, path);
});

test("tenant names: a name that would reach into another tenant's topics is refused", async (context) => {
  const node = await sharedBroker(...SETTINGS);
  for (const name of ['acme/eu', '+', '#', 'acme$'])
    await assert.rejects(node.query({ verb: 'ask', question: 'mqtt-tenant-put', ask: { name } }), /RMQ-1031.*must not contain/, name);
  await openTenant(context, node, 'r$d (Zürich)');
});
