import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { SeededRandom } from '../../../../src/base/random.js';
import { DurableBroker } from '../../../durability/durable-broker.js';
import { closeQuietly, confirmChannel, connectTo } from '../connections.js';
import { BEGIN, frameOf } from './frames.js';
import { FLOODS } from './fuzz/floods.js';
import { QUEUES } from './fuzz/scenes.js';
import { HANDSHAKE, type Script, ScriptWriter } from './fuzz/script.js';
import { conditionOf, RawPeer } from './raw-peer.js';

/*
  Mutated frames of AMQP 1.0 against a real broker, which must stay below a memory cap and keep all its shards responsive.

    AMQP_FUZZ_FRAMES=5000000   how many mutated frames; each 250,000 get a fresh broker
    FUZZ_SEED                  repeats the choices; the order in which connections are served differs from run to run
*/

const FRAMES = Number(process.env.AMQP_FUZZ_FRAMES ?? 5000);
const SEED = Number(process.env.FUZZ_SEED ?? 1);
const ROUND_FRAMES = 250_000;
const PROGRESS_MS = 60_000;
const LANES = 6;
const PROBE = fileURLToPath(new URL('../../kafka/fuzz/hold-probe.js', import.meta.url));
const HELD_MS_MAX = 250;
const MEMORY_BYTES_MAX = 2 ** 30;
const PAGE_BYTES = 4096;
const skip = existsSync('/proc/thread-self/schedstat') ? false : 'the kernel does not report the processor time of a thread';

class Findings {
  readonly faults: string[] = [];
  /** How often each condition has ended a link, a session or a connection. */
  readonly conditions: Record<string, number> = {};
  /** Only those that the broker is known to have read. */
  mutatedFrames = 0;
  heldMsMax = 0;
  residentBytesMax = 0;

  toString(): string {
    const memory = `most memory ${Math.round(this.residentBytesMax / 2 ** 20)} MiB`;
    return `${this.mutatedFrames} mutated frames; longest hold ${this.heldMsMax} ms; ${memory}; ${JSON.stringify(this.conditions)}`;
  }
}

/** @returns the highest channel whose session began before the connection ended. */
async function readUntilBegin(peer: RawPeer, last: number, { conditions }: Findings): Promise<number> {
  let begun = -1;
  while (begun < last) {
    const frame = await peer.nextOrEnd();
    if (frame === null) break;
    if (frame.performative?.kind === 'begin') begun = frame.channel;
    const condition = conditionOf(frame.performative ?? undefined);
    if (condition !== undefined) conditions[condition] = (conditions[condition] ?? 0) + 1;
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
  if (peer.hasTimedOut) findings.faults.push(`the broker fell silent after session ${begun}`);
  peer.socket.destroy();
}

function judge(broker: DurableBroker, cause: string, findings: Findings): void {
  const before = findings.faults.length;
  for (const line of broker.complaints.splice(0)) {
    const [, ms, thread] = /^held (\d+) (.*)$/.exec(line) ?? [];
    if (ms === undefined) findings.faults.push(`${line} after ${cause}`);
    else if (thread.includes('shard')) {
      findings.heldMsMax = Math.max(findings.heldMsMax, Number(ms));
      if (Number(ms) >= HELD_MS_MAX) findings.faults.push(`a shard was held for ${ms} ms by ${cause}`);
    }
  }
  for (const line of broker.log.splice(0)) {
    if (line.level === 'error' || line.level === 'fatal') findings.faults.push(`${JSON.stringify(line).slice(0, 1500)} after ${cause}`);
  }
  for (const fault of findings.faults.slice(before)) process.stderr.write(`${fault}\n`);
}

/** A broker that is beyond the cap is ended, as its container would end it. */
function lookAtMemory(broker: DurableBroker, findings: Findings): void {
  const path = `/proc/${broker.pid}/statm`;
  const [, resident, shared] = existsSync(path) ? readFileSync(path, 'latin1').split(' ').map(Number) : [0, 0, 0];
  findings.residentBytesMax = Math.max(findings.residentBytesMax, (resident - shared) * PAGE_BYTES);
  if (findings.residentBytesMax > MEMORY_BYTES_MAX) void broker.kill();
}

async function runRound(broker: DurableBroker, writer: ScriptWriter, findings: Findings): Promise<void> {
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
  assert.equal(broker.complaints.filter((line) => /^held 0 .*shard/.test(line)).length, 3, 'each shard has a probe');
  broker.complaints.length = 0; // Threads are held while they load their code.

  const isFirst = findings.mutatedFrames === 0;
  const end = Math.min(FRAMES, findings.mutatedFrames + ROUND_FRAMES);
  const runLane = async (): Promise<void> => {
    while (findings.mutatedFrames < end) {
      await play(port, writer.next(), findings);
      assert.ok(findings.residentBytesMax <= MEMORY_BYTES_MAX, String(findings));
      judge(broker, 'mutated frames', findings);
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
    judge(broker, name, findings);
  }
  channel.sendToQueue('witness', Buffer.from('still here'));
  await channel.waitForConfirms();
  assert.ok(await channel.get('witness', { noAck: true }));
  await closeQuietly(witness);
  judge(broker, 'the round', findings);
}

test(`amqp 1.0 fuzz: no frame ends a shard, holds one for 250 ms, or exhausts the memory (FUZZ_SEED=${SEED})`, {
  skip,
}, async (context) => {
  const writer = new ScriptWriter(new SeededRandom(SEED));
  const findings = new Findings();
  const progress = setInterval(() => process.stderr.write(`${findings}\n`), PROGRESS_MS);
  context.after(() => clearInterval(progress));
  while (findings.mutatedFrames < FRAMES) {
    const broker = new DurableBroker({
      settings: ['runtime.shards=3', 'amqp.tcp.enabled=true', 'amqp.tcp.port=0', `mqtt.overload.memory_max=${MEMORY_BYTES_MAX}`],
      environment: { NODE_OPTIONS: `--import ${JSON.stringify(PROBE)}` },
      // As users run it. With --single-threaded-gc, the probe would charge a shard for work that other threads normally do.
      nodeFlags: [],
    });
    let timer: NodeJS.Timeout | undefined;
    try {
      await broker.start();
      timer = setInterval(() => lookAtMemory(broker, findings), 50);
      await runRound(broker, writer, findings);
    } finally {
      clearInterval(timer);
      await broker.dispose();
    }
  }
  context.diagnostic(String(findings));
  assert.deepEqual(findings.faults, []);
});
