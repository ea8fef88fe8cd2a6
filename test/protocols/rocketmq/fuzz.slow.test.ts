import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../../../src/base/random.js';
import { TEST_SEED } from '../../seed.js';
import { type Findings, FuzzedBroker, WHY_SKIPPED } from '../fuzzed-broker.js';
import { FLOODS } from './fuzz/floods.js';
import { Mutator } from './fuzz/mutator.js';
import { GrpcClient, grpcFrameOf, OFFICIAL_METHODS } from './grpc-client.js';
import { WITH_ROCKETMQ } from './listeners.js';
import { dialPort, LOST, ok, RemotingClient } from './remoting-client.js';
import { encodeFrame } from './remoting-frames.js';
import type { ValidRequest } from './valid-requests.js';
import { type Fixture, grpcRequests, makeFixture, remotingRequests, requestCodeOf } from './valid-requests.js';

/* Mutated remoting frames and gRPC messages against a real broker. ../fuzzed-broker.ts has the variables. */

const ROUND_FRAMES = 2_000_000;
/** Each fixture gets so many remoting connections, and one of gRPC. */
const LANES = 8;
const SCRIPT_FRAMES = 500;
/** These are sent less often. The first three make most later requests fail early, and the lists are costly but have little input. */
const RARE = /^(?:putTopic|deleteTopic|putGroup|all|topicsOfCluster|groupsOfTopic|brokerStatus)/;
/** HTTP/2's preface, settings, and a request with a few bytes of data. */
const HTTP2_START = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  Buffer.from('000006040000000000000400010000' + '000006010400000001838684010178' + '0000050001000000010000000000', 'hex'),
]);

function mutatedFrame(mutator: Mutator, requests: readonly (readonly [string, ValidRequest])[]): Buffer {
  let [name, [fields, body = '']] = mutator.pick(requests);
  while (RARE.test(name) && !mutator.oneIn(100)) [name, [fields, body = '']] = mutator.pick(requests);
  do {
    if (body !== '' && (Object.keys(fields).length === 0 || mutator.oneIn(4))) body = mutator.value(body, false);
    else fields = mutator.value(fields, false);
  } while (mutator.oneIn(3));
  const bytes = Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body));
  return encodeFrame({
    code: requestCodeOf(name),
    opaque: -1,
    flag: mutator.oneIn(20) ? mutator.pick([1, 2]) : 0,
    isBinary: mutator.oneIn(8) && Object.values(fields).every((value) => typeof value !== 'object'),
    fields: fields as Record<string, string>,
    body: mutator.oneIn(20) ? mutator.bytes(bytes) : bytes,
  });
}

/** Requests start in their order, so the answer to a last one shows that all were read. Broken bytes then end the connection. */
async function playFrames(port: number, fixture: Fixture, mutator: Mutator, findings: Findings): Promise<void> {
  const client = new RemotingClient(dialPort(port));
  const requests = Object.entries(remotingRequests(fixture));
  client.onRequest = ({ code }) => findings.countError(code);
  client.write(Buffer.concat(Array.from({ length: SCRIPT_FRAMES }, () => mutatedFrame(mutator, requests))));
  if ((await client.ask(30, { topic: fixture.topic, queueId: 0 })).code !== LOST) findings.mutatedFrames += SCRIPT_FRAMES;
  for (let count = 0; count < 10; count += 1) client.write(mutator.bytes(mutatedFrame(mutator, requests)));
  client.close();
}

async function playCalls(port: number, fixture: Fixture, mutator: Mutator, findings: Findings): Promise<void> {
  const client = new GrpcClient(port);
  const requests = Object.entries(grpcRequests(fixture));
  await client.announce('PRODUCER', fixture.topic);
  const calls = Array.from({ length: SCRIPT_FRAMES }, () => {
    const [name, request] = mutator.pick(requests);
    const [method] = name.split(' ');
    const { requestSerialize } = OFFICIAL_METHODS[method];
    const frame = grpcFrameOf(mutator.oneIn(3) ? mutator.bytes(requestSerialize(request)) : requestSerialize(mutator.value(request, true)));
    const stream = client.open(method, () => {}).end(mutator.oneIn(30) ? mutator.bytes(frame) : frame);
    stream.once('trailers', () => {
      findings.mutatedFrames += 1;
      findings.countError('gRPC');
    });
    return new Promise((resolve) => stream.once('close', resolve));
  });
  await Promise.race([Promise.all(calls), client.call('Heartbeat', {}).then(() => sleep(20))]);
  client.close();
  const raw = connect(port, '127.0.0.1').on('error', () => {});
  raw.resume().write(mutator.bytes(HTTP2_START));
  await sleep(5);
  raw.destroy();
}

async function runRound(broker: FuzzedBroker, random: SeededRandom, end: number): Promise<void> {
  const { findings } = broker;
  const [port, grpcPort] = [broker.portOf('rocketmq.broker'), broker.portOf('rocketmq.grpc')];
  const isFirst = findings.mutatedFrames === 0;
  let topics = 0;
  const withTopic = async (cause: string, run: (topic: string, client: RemotingClient) => Promise<unknown>): Promise<void> => {
    const client = new RemotingClient(dialPort(port));
    topics += 1;
    try {
      await ok(client.putTopic(`t${topics}`));
      await run(`t${topics}`, client);
      assert.ok(client.isConnected, `a client that has sent nothing wrong was cut off by ${cause}`);
      for (const topic of [`t${topics}`, `t${topics}-sent`, `%RETRY%t${topics}`, `%DLQ%t${topics}`]) await client.ask(215, { topic });
      await client.ask(207, { groupName: `t${topics}`, cleanOffset: true });
    } finally {
      client.close();
      broker.judge(cause);
    }
  };
  await sleep(1000);
  broker.beginJudging();
  while (findings.mutatedFrames < end)
    await withTopic('mutated frames', async (topic, client) => {
      const fixture = await makeFixture(client, topic, topic);
      const mutator = new Mutator(random, fixture);
      const lanes = Array.from({ length: LANES }, () => playFrames(port, fixture, mutator, findings));
      await Promise.all([...lanes, playCalls(grpcPort, fixture, mutator, findings)]);
    });
  for (const [name, flood] of isFirst ? Object.entries(FLOODS) : []) {
    const grpc = new GrpcClient(grpcPort);
    await withTopic(name, (topic, client) => flood(topic, client, grpc)).finally(() => grpc.close());
  }
}

test(`rocketmq fuzz: no request ends a shard, holds one for 250 ms, or exhausts the memory (TEST_SEED=${TEST_SEED})`, {
  skip: WHY_SKIPPED,
}, async (context) => {
  const random = new SeededRandom(TEST_SEED);
  const settings = [...WITH_ROCKETMQ, 'rocketmq.transaction_timeout=1s', 'rocketmq.delay_levels=100ms'];
  const findings = await FuzzedBroker.runRounds('ROCKETMQ_FUZZ_FRAMES', settings, ROUND_FRAMES, (broker, end) =>
    runRound(broker, random, end),
  );
  context.diagnostic(String(findings));
  assert.deepEqual(findings.faults, []);
});
