import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { read, run, said } from '../clients/run-ctl.js';
import { THREE_SHARDS } from '../clients/three-shards.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';
import { ROOT } from '../source-files.js';

const PYTHON = process.env.CONFLUENT_PYTHON ?? '';
const INT = { schema: '"int"' };

type Call = (line: string, body?: object, headers?: object) => Promise<[status: number, body: ReturnType<typeof JSON.parse>]>;

async function clientOf(node: ClusterNode, credentials = ''): Promise<Call> {
  const { httpAddress } = await node.status();
  const login = credentials === '' ? {} : { authorization: `Basic ${btoa(credentials)}` };
  return async (line, body, more = {}) => {
    const [method, path] = line.split(' ');
    const headers = { 'content-type': 'application/vnd.schemaregistry.v1+json', ...login, ...more };
    const response = await fetch(`http://${httpAddress}/registry${path}`, { method, headers, body: body ? JSON.stringify(body) : null });
    return [response.status, await response.json()];
  };
}

function fileOf(node: ClusterNode, name: string, content: string | Buffer): string {
  writeFileSync(join(node.dataPath, name), content);
  return join(node.dataPath, name);
}

/** It accepts webhooks and OpenSearch's bulk requests. A webhook gets payloads undecoded unless it has a rule. */
async function target(context: TestContext): Promise<{ url: string; bodies: string[] }> {
  const bodies: string[] = [];
  const server = createServer(async (request, response) => {
    const body = await text(request);
    bodies.push(body);
    const items = (body.match(/^\{"create":/gm) ?? []).map(() => ({ create: { status: 201 } }));
    response.end(JSON.stringify(request.method === 'GET' ? { readings: { mappings: { dynamic: 'false' } } } : { items }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, bodies };
}

const skip = PYTHON === '' && 'CONFLUENT_PYTHON does not name a Python with confluent-kafka[avro,json,protobuf]';

test("schemas: Confluent's serializers write and read all formats, and a sink and a rule decode the records", { skip }, async (context) => {
  const node = await ClusterNode.startAlone(context, 'one', THREE_SHARDS);
  const { httpAddress, listeners } = await node.status();
  const kafka = String(listeners.find(({ name }) => name === 'kafka.tcp')?.url).replace(/^\w+:\/\//, '');
  await promisify(execFile)(PYTHON, [join(ROOT, 'test/schemas/confluent-serializers.py'), kafka, `http://${httpAddress}/registry`]);
  const { url, bodies } = await target(context);
  const streams = ['avro', 'json', 'metric', 'nested'];
  await said(
    node,
    'sink',
    'create',
    'plain',
    '--to',
    url.replace('http', 'opensearch'),
    '--table=readings',
    '--from',
    'earliest',
    ...streams.flatMap((name) => ['--stream', name]),
  );
  const sql = `SELECT payload.id AS serial, payload.price AS cost, payload.labels.hall AS place FROM STREAM avro, STREAM json, STREAM text`;
  await said(node, 'sink', 'create', 'ruled', '--to', url, '--from', 'earliest', '--sql', sql);
  const expected = [
    '"id":9223372036854775807,"price":-12345678901234567890.12,"at":"2024-02-29T12:00:00.000001Z"',
    '"id":9223372036854775806',
    '"type":"heat","labels":{"hall":"a"}',
    '"subject":"fan"',
    '{"serial":9223372036854775807,"cost":-12345678901234567890.12}',
    '{"serial":9223372036854775806}',
    '{"place":"a"}',
  ];
  const missing = (): string[] => expected.filter((row) => !bodies.some((body) => body.includes(row)));
  await eventually('all rows arrive', () => missing().length === 0, 60_000).catch(() => assert.fail(`${missing()} is not in ${bodies}`));
});

test('schemas: robust-ctl reads files in the usual encodings, and the registry survives a kill', async (context) => {
  const node = await ClusterNode.startAlone(context, 'one', THREE_SHARDS);
  const schema = '{"type":"record","name":"A",\n"doc":"Maß","fields":[]}';
  const marked = `\ufeff${schema.replace('\n', '\r\n')}`;
  for (const bytes of [schema, marked, Buffer.from(marked, 'utf16le'), Buffer.from(marked, 'utf16le').swap16()])
    assert.match(await said(node, 'schema', 'register', 'a/b', fileOf(node, 'A.AVSC', bytes)), /version 1 of subject "a\/b", with id 1/);
  assert.match(
    (await run(node, 'schema', 'register', 'a/b', fileOf(node, 'a.avsc', Buffer.from(schema, 'latin1')))).err,
    /Save it as UTF-8/,
  );
  assert.equal((await run(node, 'schema', 'test', 'a/b', fileOf(node, 'a.avsc', '"int"'))).code, 1);
  await said(node, 'schema', 'register', 'list', fileOf(node, 'a.avsc', '{"type":"array","items":"A"}'), '--reference', 'A=a/b');
  await said(node, 'schema', 'configure', 'a/b', '--compatibility', 'full');
  await node.kill();
  await node.start();
  assert.equal(await said(node, 'schema', 'show', 'a/b'), `${schema}\n`);
  assert.match(await said(node, 'schema', 'list'), /a\/b .*avro .*full/);
  const call = await clientOf(node);
  assert.deepEqual(await call('GET /subjects/a%2Fb/versions/1/referencedby'), [200, [2]]);
  assert.deepEqual(await call('DELETE /subjects/list'), [200, [1]]);
  assert.equal((await call('POST /subjects/x/versions', INT, { origin: 'http://localhost' }))[0], 403);
  assert.equal((await call('GET /subjects', undefined, { 'x-forwarded-for': '192.0.2.1' }))[0], 401);
  assert.equal((await call('POST /subjects/x/versions', { schema: ' '.repeat(2 ** 20) + INT.schema }))[1].error_code, 42201);
  assert.equal((await call('POST /subjects/%00/versions', INT))[1].error_code, 42208);
});

test('schemas: callers keep to their tenants, roles and access rules, and changes are audited', async (context) => {
  const node = await ClusterNode.startAlone(context, 'one', THREE_SHARDS, 'auth.anonymous=false');
  const password = fileOf(node, 'password', 'a-long-password');
  await said(node, 'tenant', 'set', 'acme');
  for (const tenant of ['default', 'acme']) await said(node, 'user', 'add', 'ann', '--tenant', tenant, '--password-file', password);
  await said(node, 'acl', 'add', 'writes', 'allow', 'orders', '--user', 'ann', '--action', 'write-stream', '--yes');
  const ann = await clientOf(node, 'ann:a-long-password');
  const acme = await clientOf(node, 'acme@ann:a-long-password');
  const viewer = await clientOf(node, `token:${(await read(node, 'token', 'add', 'look', '--role', 'viewer')).token}`);
  for (const credentials of ['', 'ann:wrong']) assert.equal((await (await clientOf(node, credentials))('GET /subjects'))[0], 401);
  assert.deepEqual(await ann('POST /subjects/orders-value/versions', INT), [200, { id: 1 }]);
  for (const line of ['POST /subjects/other-value/versions', 'DELETE /subjects/orders-value', 'DELETE /config'])
    for (const call of [ann, viewer]) assert.equal((await call(line, INT))[0], 403, line);
  assert.equal((await acme('GET /schemas/ids/1'))[0], 404);
  assert.equal((await acme('GET /tenants/default/subjects'))[0], 403);
  assert.deepEqual(await acme('POST /subjects/own/versions', { schema: '"long"' }), [200, { id: 1 }]);
  assert.deepEqual(await viewer('GET /tenants/acme/subjects'), [200, ['own']]);
  await said(node, 'stream', 'create', 'orders');
  await said(node, 'schema', 'bind', 'orders', 'orders-value');
  assert.deepEqual(await ann('POST /subjects/orders-value/versions', INT), [200, { id: 1 }]);
  assert.match((await ann('POST /subjects/orders-value/versions', { schema: '"long"' }))[1].message, /configure-stream on "orders"/);
  await eventually('the audit log has it', async () =>
    /^(?=.*schema-register)(?=.*registry 127.0.0.1 as user)/m.test(await said(node, 'audit', 'tail')),
  );
});

test('schemas: concurrent registrations on two nodes give one version and id for each schema', async (context) => {
  // Two shards: each node of a cluster has two in tests.
  const nodes = await Promise.all(['a', 'b'].map((name) => ClusterNode.startAlone(context, name, 'runtime.shards=2')));
  await nodes[1].join(nodes[0]);
  for (const node of nodes) await eventually('the node is ready', () => node.isReady().catch(() => false), DEADLINE_MS);
  const calls = await Promise.all(nodes.map((node) => clientOf(node)));
  const numbers = [1, 2, 3, 4, 5, 6, 7, 8];
  const register = (call: Call, n: number): ReturnType<Call> =>
    call('POST /subjects/a/versions', { schema: `{"type":"int","doc":"${n}"}` });
  const [one, other] = await Promise.all(
    [numbers, numbers.toReversed()].map((order, at) => Promise.all(order.map((n) => register(calls[at], n)))),
  );
  assert.deepEqual(one, other.reverse());
  assert.deepEqual(one.map(([, { id }]) => id).sort(), numbers);
  for (const call of calls) assert.deepEqual(await call('GET /subjects/a/versions'), [200, numbers]);
  const schema = JSON.stringify({ type: 'int', doc: 'x'.repeat(1_000_000) });
  assert.equal((await calls[1]('POST /subjects/long/versions', { schema }))[0], 200);
  await eventually(
    'the other node has it',
    async () => (await calls[0]('GET /subjects/long/versions/1'))[1].schema === schema,
    DEADLINE_MS,
  );
});

test('schemas: bound Avro and Protobuf streams store valid payloads and refuse others', async (context) => {
  const node = await ClusterNode.startAlone(context, 'one', THREE_SHARDS);
  // These encodings happen to be printable: "2" is the Avro int 25, and "01" is the Protobuf field 6 with the value 49.
  const cases = [
    ['avro', '"int"', '2', '22'],
    ['protobuf', 'syntax = "proto3"; message A { int32 a = 6; }', '01', '0'],
  ];
  for (const [name, schema, good, bad] of cases) {
    await said(node, 'schema', 'register', name, fileOf(node, 'schema.txt', schema), '--type', name);
    await said(node, 'stream', 'create', name, '--filters', `${name}/#`);
    await said(node, 'schema', 'bind', name, name, '--action', 'refuse');
    await said(node, 'mqtt', 'publish', `${name}/1`, good, '--qos', '1');
    assert.match((await run(node, 'mqtt', 'publish', `${name}/1`, bad, '--qos', '1')).err, /Avro datum|invalid Protobuf|schema/);
  }
});

/** Requests of Confluent's Java serializers and deserializers, with the responses that they worked with and the records that they wrote. */
interface JavaRecording {
  readonly calls: readonly { readonly request: string; readonly body?: object; readonly status: number; readonly response: unknown }[];
  readonly records: readonly { readonly subject: string; readonly hex: string }[];
}

test("schemas: the recorded requests of Confluent's Java serializers get the same responses, and their records decode", async (context) => {
  const node = await ClusterNode.startAlone(context, 'one', THREE_SHARDS);
  const call = await clientOf(node);
  const { calls, records }: JavaRecording = JSON.parse(readFileSync(join(ROOT, 'test/schemas/java-serializers.json'), 'utf8'));
  for (const { request, body, status, response } of calls) assert.deepEqual(await call(request, body), [status, response], request);
  const columns = records.map(({ subject, hex }, at) => `schema_decode('${subject}', hexstr2bin('${hex}')) AS r${at}`);
  const shown = await said(node, 'rule', 'test', '--topic', 'a', '--payload', '{}', '--sql', `SELECT ${columns.join()} FROM "a"`);
  for (const at of records.keys()) assert.ok(shown.includes(`"r${at}":{"at":{"hall":7}}`), shown);
});
