import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { TEST_SEED } from '../../../seed.js';
import { type Findings, FuzzedBroker, WHY_SKIPPED } from '../../fuzzed-broker.js';
import { closeQuietly, confirmChannel, connectTo, WITH_AMQP } from '../connections.js';
import { BEGIN, frameOf } from './frames.js';
import { FLOODS } from './fuzz/floods.js';
import { QUEUES } from './fuzz/scenes.js';
import { HANDSHAKE, type Script, ScriptWriter } from './fuzz/script.js';
import { conditionOf, RawPeer } from './raw-peer.js';

/* Mutated frames of AMQP 1.0 against a real broker. ../../fuzzed-broker.ts has the variables. */

const LANES = 6;
/** A fresh broker follows after this many mutated frames, because its stream grows and is read again and again. */
const ROUND_FRAMES = 250_000;

/** @returns the highest channel whose session began before the connection ended. */
async function readUntilBegin(peer: RawPeer, last: number, findings: Findings): Promise<number> {
  let begun = -1;
  while (begun < last) {
    const frame = await peer.nextOrEnd();
    if (frame === null) break;
    if (frame.performative?.kind === 'begin') begun = frame.channel;
    const condition = conditionOf(frame.performative ?? undefined);
    if (condition !== undefined) findings.countError(condition);
  }
  return begun;
}

async function play(port: number, { bytes, mutatedBefore, ending }: Script, findings: Findings): Promise<void> {
  const peer = new RawPeer(port);
  const last = mutatedBefore.length - 1;
  peer.socket.write(bytes);
  const begun = await readUntilBegin(peer, last, findings);
  findings.mutatedFrames += (mutatedBefore[begun] ?? 0) + (begun === last ? 1 : 0);
  if (begun === last) {
    peer.socket.end(ending);
    await readUntilBegin(peer, Number.POSITIVE_INFINITY, findings);
  }
  if (peer.hasTimedOut) findings.report(`the broker fell silent after session ${begun}`);
  peer.socket.destroy();
}

async function runRound(broker: FuzzedBroker, writer: ScriptWriter, end: number): Promise<void> {
  const { findings } = broker;
  const port = broker.portOf('amqp.tcp');
  // It sends nothing wrong, so it must stay connected.
  const witness = await connectTo(port);
  let isConnected = true;
  witness.once('close', () => {
    isConnected = false;
  });
  const channel = await confirmChannel(witness);
  for (const queue of QUEUES) {
    const limits = queue === 'stream' ? {} : { 'x-max-length': 50, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'classic' };
    await channel.assertQueue(queue, { arguments: { 'x-queue-type': queue, ...limits } });
  }
  await channel.assertQueue('witness', { exclusive: true });
  broker.beginJudging();

  const isFirst = findings.mutatedFrames === 0;
  const runLane = async (): Promise<void> => {
    while (findings.mutatedFrames < end) {
      await play(port, writer.next(), findings);
      broker.judge('mutated frames');
      assert.ok(isConnected, `another client was cut off: ${findings.faults.join('\n')}`);
    }
  };
  await Promise.all(Array.from({ length: LANES }, runLane));
  for (const [name, flood] of isFirst ? Object.entries(FLOODS) : []) {
    const peer = new RawPeer(port);
    peer.socket.write(Buffer.concat([...HANDSHAKE, frameOf(BEGIN), ...flood(), frameOf(BEGIN, undefined, 1)]));
    // A flood with a consumer ends with its drain, which may come after the next session has begun.
    if (name.includes('selector')) while ((await peer.skipTo('flow')).drain !== true);
    else assert.equal(await readUntilBegin(peer, 1, findings), 1, name);
    peer.socket.destroy();
    broker.judge(name);
  }
  channel.sendToQueue('witness', Buffer.from('still here'));
  await channel.waitForConfirms();
  assert.ok(await channel.get('witness', { noAck: true }));
  await closeQuietly(witness);
  broker.judge('the round');
}

test(`amqp 1.0 fuzz: no frame ends a shard, holds one for 250 ms, or exhausts the memory (TEST_SEED=${TEST_SEED})`, {
  skip: WHY_SKIPPED,
}, async (context) => {
  const writer = new ScriptWriter(new SeededRandom(TEST_SEED));
  const findings = await FuzzedBroker.runRounds('AMQP_FUZZ_FRAMES', WITH_AMQP, ROUND_FRAMES, (broker, end) =>
    runRound(broker, writer, end),
  );
  context.diagnostic(String(findings));
  assert.deepEqual(findings.faults, []);
});
