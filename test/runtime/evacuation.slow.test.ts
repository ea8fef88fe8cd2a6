import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import amqp from 'amqplib';
import { connectAsync, connect as connectMqtt, type IClientOptions, type MqttClient } from 'mqtt';
import { NODE_EVACUATION_LIST } from '../../src/admin/questions/evacuation.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { ctlAt } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';

const SETTINGS = ['node.id=n1', 'http.enabled=true', 'kafka.tcp.enabled=true', 'amqp.tcp.enabled=true', 'rocketmq.broker.enabled=true'];

async function client(context: TestContext, broker: BrokerProcess, options: IClientOptions = {}): Promise<MqttClient> {
  const opened = await connectAsync(broker.url, { protocolVersion: 5, reconnectPeriod: 0, ...options }, false);
  context.after(() => opened.end(true));
  return opened;
}

async function rowOf(broker: BrokerProcess): Promise<readonly unknown[]> {
  const { nodes } = NODE_EVACUATION_LIST.answers.parse(await broker.ask({ verb: 'ask', question: NODE_EVACUATION_LIST.name, ask: {} }));
  return nodes.flatMap(({ node, state, connections, connectionsAtStart, rate }) => [node, state, connections, connectionsAtStart, rate]);
}

async function readinessOf(broker: BrokerProcess): Promise<number> {
  return (await fetch(`http://${(await broker.status()).httpAddress}/health/ready`)).status;
}

for (const transport of ['native', 'node']) {
  test(`evacuation with the ${transport} transport: clients of all protocols leave at the rate, and return after a cancel`, async (context) => {
    const broker = await BrokerProcess.start(context, ...SETTINGS, `runtime.transport=${transport}`);
    const rate = 20;
    const closedAtMs: number[] = [];
    const onClose = (): void => void closedAtMs.push(performance.now());
    const reasonCodes: (number | undefined)[] = [];
    for (let count = 0; count < 37; count += 1) {
      (await client(context, broker)).on('disconnect', ({ reasonCode }) => reasonCodes.push(reasonCode)).on('close', onClose);
    }
    const rabbit = await amqp.connect(`amqp://127.0.0.1:${broker.portOf('amqp.tcp')}`);
    const amqpError = new Promise<Error>((resolve) => rabbit.on('error', () => {}).on('close', resolve));
    rabbit.on('close', onClose);
    for (const listener of ['kafka.tcp', 'rocketmq.broker']) {
      await once(connect(broker.portOf(listener), '127.0.0.1').resume().on('close', onClose), 'connect');
    }
    await eventually('all are counted', async () => (await rowOf(broker))[2] === 40);
    assert.equal(await readinessOf(broker), 200);

    const beganMs = performance.now();
    await broker.ask({ verb: 'ask', question: 'node-evacuate', ask: { rate } });
    assert.equal(await readinessOf(broker), 503);
    await assert.rejects(client(context, broker), /Couldn't connect|ECONNRESET/);
    const output = await ctlAt(broker.dataPath, 'node', 'evacuate', 'n1', '--rate', String(rate));
    assert.equal(
      output,
      'node n1 refuses new clients, and closes its connections at 20 a second\nnode n1 has no clients, and can be stopped\n',
    );
    await eventually('all have seen their close', () => closedAtMs.length === 40);
    assert.deepEqual(
      closedAtMs.filter((atMs, index) => index + 1 > (rate * (atMs - beganMs + 100)) / 1000),
      [],
    );
    assert.deepEqual(reasonCodes, Array(37).fill(0x9c));
    assert.match((await amqpError).message, /320 \(CONNECTION-FORCED\).*being evacuated/);
    assert.deepEqual(await rowOf(broker), ['n1', 'evacuated', 0, 40, rate]);
    assert.match(await ctlAt(broker.dataPath, 'node', 'evacuations'), /^n1 +evacuated +0 +40 +20 /m);

    assert.equal(await ctlAt(broker.dataPath, 'node', 'evacuate', '--cancel'), 'node n1 takes clients\n');
    assert.equal(await readinessOf(broker), 200);
    const back = await client(context, broker);
    assert.deepEqual(await rowOf(broker), ['n1', 'serving', 1, null, null]);
    await ctlAt(broker.dataPath, 'node', 'evacuate');
    assert.equal(back.connected, false);
  });
}

test('evacuation: a will is published unless its client resumes its session in time, also across a restart', async (context) => {
  const broker = await BrokerProcess.start(context, ...SETTINGS);
  const persistent = (clientId: string): IClientOptions => ({ clientId, clean: false, protocolVersion: 4 });
  const withWill = (name: string): IClientOptions => ({
    will: { topic: `wills/${name}`, payload: Buffer.from('gone'), qos: 1, retain: false },
  });
  await (await client(context, broker, persistent('watcher'))).subscribeAsync('wills/#', { qos: 1 });
  await client(context, broker, withWill('clean'));
  // The will of `lost` is the last to become due.
  await client(context, broker, { ...persistent('returning'), ...withWill('returning') });
  const lost = withWill('lost').will;
  await client(context, broker, {
    clientId: 'lost',
    properties: { sessionExpiryInterval: 3600 },
    will: { ...(lost ?? assert.fail()), properties: { willDelayInterval: 22 } },
  });
  await ctlAt(broker.dataPath, 'node', 'evacuate', '--will-delay', '20s');
  await broker.stop();
  await broker.start();
  await client(context, broker, persistent('returning'));
  const wills: string[] = [];
  const watcher = connectMqtt(broker.url, persistent('watcher')).on('message', (topic) => wills.push(topic));
  context.after(() => watcher.end(true));
  await eventually('the last will has arrived', () => wills.includes('wills/lost'), 60_000);
  assert.deepEqual(wills, ['wills/clean', 'wills/lost']);
});

test('evacuation: an unknown node and a rate of 0 are refused, and change nothing', async (context) => {
  const broker = await BrokerProcess.start(context, ...SETTINGS);
  await assert.rejects(ctlAt(broker.dataPath, 'node', 'evacuate', 'n2'), /RMQ-1023 .*node "n2"/);
  await assert.rejects(ctlAt(broker.dataPath, 'node', 'evacuate', '--rate', '0'), /RMQ-1036 .*rate/);
  assert.deepEqual(await rowOf(broker), ['n1', 'serving', 0, null, null]);
});

test('evacuation: an interrupted command fails, so that a script does not stop the node', async (context) => {
  const broker = await BrokerProcess.start(context, ...SETTINGS);
  await Promise.all(Array.from({ length: 60 }, () => client(context, broker)));
  const command = spawn('bin/robust-ctl', ['node', 'evacuate', '--rate', '1', '--data-path', broker.dataPath]);
  const ended = once(command, 'close');
  await once(command.stdout, 'data');
  command.kill('SIGINT');
  assert.deepEqual(await ended, [1, null]);
  assert.equal((await rowOf(broker))[1], 'evacuating');
});
