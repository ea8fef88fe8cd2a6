import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { SeededRandom } from '../../src/base/random.js';
import { MqttService } from '../../src/metadata/grpc/generated/robustmq/v1/mqtt.js';
import { Findings, FuzzedBroker, WHY_SKIPPED } from '../protocols/fuzzed-broker.js';
import { WITH_ROCKETMQ } from '../protocols/rocketmq/listeners.js';
import { eventually } from '../resilience/deadline.js';
import { TEST_SEED } from '../seed.js';
import { ADMIN, ApiClient, TOKEN } from './fuzz/api-client.js';
import { costlyPosts } from './fuzz/costly-requests.js';
import { grpcRequests, grpcRoutes } from './fuzz/grpc-requests.js';
import { httpRequests } from './fuzz/http-requests.js';
import { type HttpRoute, httpRoutes } from './fuzz/http-routes.js';
import { Inputs, NAME, SOURCE } from './fuzz/inputs.js';

/*
  Deep, long and malformed requests to every HTTP and gRPC route of a real broker, from a caller with all rights.

    API_FUZZ_ROUNDS=20   each round has a new broker and the next seed. With this variable all long bodies have their full size
    TEST_SEED            the seed of the first round
*/

const ROUNDS = Number(process.env.API_FUZZ_ROUNDS ?? 1);
const IS_THOROUGH = process.env.API_FUZZ_ROUNDS !== undefined;
const LIMITS = { memoryBytesMax: 512 * 2 ** 20, threads: /./ };
const SETTINGS = [
  ...['http', 'grpc', 'amqp.tcp', 'amqp.management'].flatMap((name) => [`${name}.enabled=true`, `${name}.port=0`]),
  ...WITH_ROCKETMQ,
  'auth.anonymous=true', // The requests to RocketMQ's gRPC are not signed.
  `http.token=${TOKEN}`,
  `metadata.token=${TOKEN}`,
];
const GRPC_FAULTS = new Map([
  [2, 'UNKNOWN'],
  [12, 'UNIMPLEMENTED'],
  [13, 'INTERNAL'],
]);

/** Creates what the requests name. That also starts the threads and loads the code that the broker loads at first use. */
async function prepare(client: ApiClient, sinkUrl: string): Promise<void> {
  const steps: readonly (readonly [HttpRoute['listener'], string, string, object])[] = [
    ['http', 'PUT', `/api/v1/amqp/users/${ADMIN}`, { password: TOKEN, tags: ['administrator'] }],
    ['amqp.management', 'PUT', `/api/permissions/%2F/${ADMIN}`, { configure: '.*', write: '.*', read: '.*' }],
    ['amqp.management', 'PUT', `/api/queues/%2F/${NAME}`, {}],
    ['amqp.management', 'PUT', `/api/exchanges/%2F/${NAME}`, {}],
    ['http', 'POST', '/api/v1/streams', { name: NAME }],
    ['http', 'POST', `/registry/subjects/${NAME}/versions`, { schema: '"string"' }],
    ['http', 'PUT', '/api/v1/secrets/ingest', { value: TOKEN }],
    ['http', 'POST', '/api/v1/sinks', { name: NAME, url: sinkUrl, streams: [NAME], shouldTest: false }],
    ['http', 'POST', '/api/v1/sources', { name: SOURCE, url: 'http:', options: { to_topic: NAME }, secrets: { token: 'ingest' } }],
    ['http', 'POST', `/ingest/${SOURCE}`, {}],
  ];
  for (const [listener, method, path, body] of steps)
    await eventually(
      `${method} ${path} succeeds`,
      async () => {
        const status = await client.http(listener, method, path, JSON.stringify(body));
        return isSuccess(status) || status === 409; // An attempt that timed out may have succeeded.
      },
      60_000,
    );
  await assertServes(client);
}

async function assertServes(client: ApiClient): Promise<void> {
  for (const path of ['/grpc.health.v1.Health/Check', '/robustmq.v1.Mqtt/ListClients'])
    assert.equal(await client.grpc({ listener: 'grpc', path }, Buffer.alloc(0)), 0, path);
  await eventually('the admin API answers', async () => (await client.http('http', 'GET', '/api/v1/overview')) === 200);
  await eventually('the management API answers', async () => (await client.http('amqp.management', 'GET', '/api/overview')) === 200);
}

/** Each route has its own sequence, so a new route does not change the requests to the others. */
function inputsOf(seed: number, route: string): Inputs {
  const random = new SeededRandom(createHash('sha256').update(`${seed} ${route}`).digest().readUInt32BE());
  return new Inputs(random, IS_THOROUGH);
}

async function sendCostly(broker: FuzzedBroker, client: ApiClient): Promise<void> {
  for (const [listener, path, body, expected] of costlyPosts()) {
    const cause = `POST ${path} ${body.slice(0, 60)}`;
    const status = await client.http(listener, 'POST', path, body);
    broker.judge(cause);
    if (status !== expected) broker.findings.report(`status ${status} for ${cause}`);
  }
}

function isSuccess(status: number): boolean {
  return status >= 200 && status < 300;
}

async function fuzzHttp(broker: FuzzedBroker, client: ApiClient, seed: number, sinkUrl: string): Promise<void> {
  const routes = await httpRoutes();
  const served = new Set<HttpRoute>();
  for (const route of routes)
    for (const { what, path, body } of httpRequests(route, inputsOf(seed, route.method + route.path), sinkUrl)) {
      const cause = `${route.method} ${path.slice(0, 120)} (${what}) ${body.slice(0, 120)} of ${path.length + body.length} bytes`;
      const status = await client.http(route.listener, route.method, path, body).finally(() => broker.judge(cause));
      broker.findings.mutatedFrames += 1;
      broker.findings.countError(status);
      if (status === 500) broker.findings.report(`status 500 for ${cause}`);
      if (isSuccess(status)) served.add(route);
    }
  assert.ok(
    routes.some(({ path }) => path.startsWith('/ingest/')),
    'the routes of the admin port were found',
  );
  assert.ok(served.size > routes.length / 2, `requests get past the checks: ${served.size} of ${routes.length} routes have served one`);
}

async function fuzzGrpc(broker: FuzzedBroker, client: ApiClient, seed: number): Promise<void> {
  for (const route of grpcRoutes())
    for (const [what, message] of grpcRequests(route, inputsOf(seed, route.path))) {
      const cause = `${route.path} (${what}) ${Buffer.from(message.subarray(0, 40)).toString('hex')} of ${message.length} bytes`;
      const status = await client.grpc(route, message);
      broker.judge(cause);
      broker.findings.mutatedFrames += 1;
      broker.findings.countError(`gRPC ${status}`);
      if (GRPC_FAULTS.has(status)) broker.findings.report(`${GRPC_FAULTS.get(status)} for ${cause}`);
    }
}

async function withBroker(
  context: TestContext,
  send: (broker: FuzzedBroker, client: ApiClient, sinkUrl: string) => Promise<void>,
): Promise<void> {
  const sink = createServer((request, response) => request.resume().once('end', () => response.end())).listen(0, '127.0.0.1');
  context.after(() => void sink.close());
  await once(sink, 'listening');
  const sinkUrl = `http://127.0.0.1:${(sink.address() as AddressInfo).port}/`;
  const findings = new Findings();
  await FuzzedBroker.run(findings, SETTINGS, LIMITS, async (broker) => {
    const client = new ApiClient(broker);
    context.after(() => client.close());
    await prepare(client, sinkUrl);
    broker.beginJudging();
    await send(broker, client, sinkUrl);
    await assertServes(client);
    broker.judge('the last requests');
  });
  context.diagnostic(String(findings));
  assert.deepEqual(findings.faults, []);
}

for (let seed = TEST_SEED; seed < TEST_SEED + ROUNDS; seed += 1)
  test(`api fuzz: no request ends a thread, holds one for 250 ms, or takes 512 MiB (TEST_SEED=${seed})`, { skip: WHY_SKIPPED }, (context) =>
    withBroker(context, async (broker, client, sinkUrl) => {
      await fuzzHttp(broker, client, seed, sinkUrl);
      await fuzzGrpc(broker, client, seed);
      const askJson = JSON.stringify({ '\ud800': 'the refusal quotes this name, which is not valid Unicode' });
      const { path, requestSerialize } = MqttService.ask;
      assert.equal(await client.grpc({ listener: 'grpc', path }, requestSerialize({ question: 'stream-create', askJson })), 3);
    }),
  );

if (IS_THOROUGH)
  test('api fuzz: costly requests just within the limits keep the same bounds', { skip: WHY_SKIPPED }, (context) =>
    withBroker(context, sendCostly),
  );
