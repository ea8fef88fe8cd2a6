import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { sharedBroker } from '../../clients/shared-broker.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { DIFFERENCES } from './comparison/differences.js';
import { playGrpc } from './comparison/grpc-program.js';
import { playRemoting } from './comparison/remoting-program.js';
import { type Steps, Transcript } from './comparison/transcript.js';
import { GrpcClient } from './grpc-client.js';
import { WITH_ROCKETMQ } from './listeners.js';
import { dialPort, RemotingClient } from './remoting-client.js';

/*
  Two programs run against this broker, and its answers are compared with those that Apache RocketMQ 5.5.0 gave them. To record these again,
  start a fresh RocketMQ on 127.0.0.1 with enablePropertyFilter and recallMessageEnable, and set ROCKETMQ_RECORD=<name server>,<broker>,<gRPC>
  to its ports.
*/

const RECORDING = 'test/protocols/rocketmq/comparison/rocketmq-5.5.0.jsonl';

async function play([nameServerPort, brokerPort, grpcPort]: readonly number[]): Promise<Steps> {
  const transcript = new Transcript();
  const [nameServer, broker] = [nameServerPort, brokerPort].map((port) => new RemotingClient(dialPort(port)));
  const clients: GrpcClient[] = [];
  try {
    await playRemoting(transcript, nameServer, broker);
    await playGrpc(transcript, broker, (id) => clients[clients.push(new GrpcClient(grpcPort, id)) - 1]);
  } finally {
    for (const client of [nameServer, broker, ...clients]) client.close();
  }
  return transcript.steps;
}

test('rocketmq: the codes and fields are those of Apache RocketMQ, apart from the listed differences', async (context) => {
  const ports = process.env.ROCKETMQ_RECORD?.split(',').map(Number);
  if (ports !== undefined)
    writeFileSync(
      RECORDING,
      Object.entries(await play(ports))
        .map((step) => `${JSON.stringify(step)}\n`)
        .join(''),
    );
  const theirs: Steps = Object.fromEntries(
    readFileSync(RECORDING, 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  );
  const node = await sharedBroker(...WITH_ROCKETMQ, 'rocketmq.transaction_timeout=2s');
  const ours = await play(['name_server', 'broker', 'grpc'].map((name) => listenerOf(node, `rocketmq.${name}`).port));
  assert.deepEqual(Object.keys(ours), Object.keys(theirs));

  const fields = Object.keys(ours).flatMap((step) => Object.keys({ ...theirs[step], ...ours[step] }).map((path) => [step, path]));
  const found = fields
    .filter(([step, path]) => theirs[step][path] !== ours[step][path])
    .map(([step, path]) => `${step} | ${path} | ${theirs[step][path] ?? 'absent'} -> ${ours[step][path] ?? 'absent'}`);
  context.diagnostic(`${Object.keys(ours).length} responses, ${fields.length} fields, ${found.length} differ`);
  const unexplained = found.filter((line) => !DIFFERENCES.some((known) => known.test(line)));
  assert.ok(unexplained.length === 0, unexplained.join('\n'));
  assert.deepEqual(
    DIFFERENCES.filter((known) => !found.some((line) => known.test(line))),
    [],
  );
});
