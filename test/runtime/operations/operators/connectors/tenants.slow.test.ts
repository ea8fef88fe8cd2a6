import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { ManagedBroker } from './managed-broker.js';
import { Receiver } from './receiver.js';

const broker = new ManagedBroker();
before(async () => {
  await broker.process.start();
  await broker.ctl('tenant set acme');
});
after(() => broker.dispose());

type Caller = (status: number, request: string, body?: object) => Promise<string>;

/** @returns a function that makes a request with a new token and checks its status. */
async function callerOf(name: string, role: string, tenant: string | null): Promise<Caller> {
  const { token } = JSON.parse((await broker.http('POST /tokens', { name, role, tenant })).text);
  return async (expected, request, body) => {
    const { status, text } = await broker.http(request, body, token);
    assert.equal(status, expected, `${request}: ${text}`);
    return text;
  };
}

test('tenants: an admin of one tenant reaches only the servers of the allow list, as it is at each connect', async (context) => {
  for (const tenant of ['acme', 'default']) {
    const [allowed, forbidden] = [await Receiver.start(context), await Receiver.start(context)];
    await broker.reload(`connectors.allow = ["${allowed.host}"]`);
    const ask = await callerOf(`${tenant}-admin`, 'admin', tenant);
    const sink = { name: 'out', filters: ['out'], isConfined: false };
    const folder = join(broker.folder, 'rows');
    for (const url of [forbidden.url, `http://localhost:${forbidden.port}`, `mqtt://${forbidden.host}`, `file://${folder}`]) {
      assert.match(await ask(422, 'POST /sinks', { ...sink, url }), /not allowed/);
      assert.match(await ask(200, 'POST /sinks/out/test', { ...sink, url }), /not allowed/);
    }
    const source = { name: 'in', url: `kafka://${forbidden.host}`, options: { topic: 'a', to_stream: 'a' } };
    assert.match(await ask(422, 'POST /sources', source), /not allowed/);
    await ask(400, 'POST /sinks', { ...sink, url: forbidden.url, isRestricted: false });
    await ask(200, 'POST /sinks', { ...sink, url: forbidden.url, shouldTest: false });
    await broker.ctl(`sink update out --tenant ${tenant} --option linger=10ms --no-test`);
    await broker.ctl(`mqtt publish out {} --tenant ${tenant}`);
    const isStopped = ({ state, lastError }: { state: string; lastError: { text: string } }): boolean =>
      state === 'misconfigured' && /not allowed/.test(lastError.text);
    await broker.untilSink(`out --tenant ${tenant}`, isStopped);
    await ask(200, 'PUT /sinks/out', { url: allowed.url });
    await broker.untilSink(`out --tenant ${tenant}`, ({ state, counts }) => state === 'running' && counts.rows === 1);

    await broker.reload('connectors.allow = []');
    assert.match(await ask(200, 'POST /sinks/out/test', {}), /not allowed/);
    await broker.ctl(`mqtt publish out {} --tenant ${tenant}`);
    await broker.untilSink(`out --tenant ${tenant}`, isStopped);
    assert.deepEqual([allowed.rows.length, forbidden.connections, existsSync(folder)], [1, 0, false]);
    await ask(200, 'DELETE /sinks/out');
  }
});

test("tenants: an admin of one tenant sees and uses nothing of another, and cannot steer another admin's sink", async (context) => {
  const [theirs, own] = [await Receiver.start(context), await Receiver.start(context)];
  await broker.reload(`connectors.allow = ["${own.host}"]`);
  await broker.http('PUT /secrets/private', { value: theirs.url });
  await broker.ctl('stream create private --filters private/#');
  await broker.ctl('rule create private --sql', 'SELECT topic FROM "private/#"');
  await broker.ctl('sink create private --secret url=private --rule private');
  await broker.ctl('mqtt publish private/1 {}');

  const ask = await callerOf('ann', 'admin', 'acme');
  for (const list of ['/sinks', '/rules', '/secrets']) {
    assert.doesNotMatch(await ask(200, `GET ${list}`), /private/);
    await ask(403, `GET ${list}?tenant=default`);
    await ask(404, `DELETE ${list}/private`);
  }
  for (const request of ['GET /sinks/private', 'GET /sinks/private/dead-letters', 'POST /sinks/private/pause', 'POST /sinks/private/test'])
    await ask(404, request);
  await ask(404, 'POST /rule-test', { sink: 'private' });
  for (const sql of ['SELECT * FROM "private/#"', 'SELECT * FROM STREAM private'])
    assert.deepEqual(JSON.parse(await ask(200, 'POST /rule-test', { sql })).results, []);
  await ask(400, 'POST /sinks', { name: 'a', url: own.url, rule: 'private' });
  await ask(400, 'POST /sinks', { name: 'a', url: own.url, filters: ['a'], secrets: { 'header.X-Key': 'private' } });
  await ask(200, 'POST /sinks', { name: 'all', url: own.url, filters: ['private/#'], streams: ['private'], from: 'earliest' });
  await broker.ctl('mqtt publish private/acme {} --tenant acme --retain');
  await broker.ctl('mqtt publish private/2 {}');
  assert.deepEqual((await theirs.until(2)).map(({ topic }) => topic).sort(), ['private/1', 'private/2']);
  assert.deepEqual(
    (await own.until(1)).map(({ topic }) => topic),
    ['private/acme'],
  );

  const ofDefault = await callerOf('dora', 'admin', 'default');
  await ofDefault(403, 'PUT /secrets/private', { value: `${theirs.url}/elsewhere` });
  assert.match(await ofDefault(422, 'PUT /sinks/private', { options: { 'header.X-Key': 'another-key' } }), /not allowed/);
  for (const input of [{ streams: ['mqtt.retained'] }, { filters: ['$tenant/acme/#'] }, { sql: 'SELECT * FROM "$tenant/acme/#"' }])
    await ofDefault(400, 'POST /sinks', { name: 'a', url: own.url, ...input });
  assert.doesNotMatch(await ofDefault(200, 'POST /rule-test', { sql: 'SELECT * FROM "#"' }), /acme/);

  const operator = await callerOf('olga', 'operator', null);
  await operator(200, 'POST /sinks/private/resume');
  for (const request of ['POST /sinks', 'PUT /sinks/private', 'POST /sinks/private/test', 'PUT /rules/private', 'GET /secrets'])
    await operator(403, request);
});

test('tenants: deleting one deletes its secrets', async () => {
  await broker.ctl('tenant set brief');
  await broker.http('PUT /secrets/key', { tenant: 'brief', value: 'a value' });
  assert.match(await broker.ctl('secret list'), /brief/);
  await broker.ctl('tenant delete brief --yes');
  assert.doesNotMatch(await broker.ctl('secret list'), /brief/);
});
