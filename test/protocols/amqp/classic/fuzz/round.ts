import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { FRAME } from '../../../../../src/protocols/amqp/wire/frames.js';
import { decodeMethod } from '../../../../../src/protocols/amqp/wire/methods.js';
import { DurableBroker } from '../../../../durability/durable-broker.js';
import { methodFrame, PROTOCOL_HEADER, request } from '../frames.js';
import { RawClient } from '../raw-client.js';
import { declareExchange, declareQueue } from './scenes.js';
import type { Script, ScriptWriter } from './script.js';
import { EXCHANGES, QUEUES } from './values.js';

const PROBE = fileURLToPath(new URL('../../../kafka/fuzz/hold-probe.js', import.meta.url));
const HELD_MS_MAX = 250;
const MEMORY_BYTES_MAX = 2 ** 30;
const MEMORY_LOOK_MS = 50;
const PAGE_BYTES = 4096;
const LANES = 12;
/** Connections that each send a mebibyte before their login. Together they may cost the broker a quarter of that. */
const STRANGERS = 256;
const STRANGER_BYTES = 2 ** 20;
const LAST_CHANNEL = 2047;

export interface Findings {
  readonly faults: string[];
  /** Only those that the broker is known to have read. */
  mutatedFrames: number;
  connections: number;
  /** How often each reply code has closed a channel or a connection. */
  readonly codes: Map<number, number>;
  heldMsMax: number;
  residentBytesMax: number;
}

/** A broker of its own with three shards, and the connections that send scripts to it. */
export class Round {
  readonly #findings: Findings;
  readonly #broker = new DurableBroker({
    settings: ['runtime.shards=3', 'amqp.tcp.enabled=true', 'amqp.tcp.port=0', `mqtt.overload.memory_max=${MEMORY_BYTES_MAX}`],
    environment: { NODE_OPTIONS: `--import ${JSON.stringify(PROBE)}` },
    // As users run it. With --single-threaded-gc, the probe would charge a shard for work that other threads normally do.
    nodeFlags: [],
  });
  readonly #clients = new Set<RawClient>();
  /** It sends nothing wrong, so it must stay connected. */
  #witness: RawClient | null = null;
  #timer: NodeJS.Timeout | undefined;
  #port = 0;
  #residentBytes = 0;

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  async start(): Promise<void> {
    const broker = this.#broker;
    await broker.start();
    this.#port = broker.portOf('amqp.tcp');
    const witness = await this.#logIn();
    this.#witness = witness;
    for (const method of [...EXCHANGES.map(declareExchange), ...QUEUES.map(declareQueue)]) {
      witness.send(methodFrame(1, method));
      assert.equal((await witness.method()).name, `${method.name}-ok`);
    }
    await witness.call(1, 'queue.declare', { queue: 'witness', exclusive: true });
    this.#timer = setInterval(() => this.#lookAtMemory(), MEMORY_LOOK_MS);
    assert.equal(
      broker.complaints.filter((line) => /^held 0 .*shard/.test(line)).length,
      3,
      `each shard has a probe: ${broker.complaints}`,
    );
    broker.complaints.length = 0; // Threads are held while they load their code.
  }

  /** Sends scripts on many connections at once, until the broker has read so many more mutated frames. */
  async sendScripts(writer: ScriptWriter, frames: number): Promise<void> {
    const findings = this.#findings;
    const end = findings.mutatedFrames + frames;
    const runLane = async (): Promise<void> => {
      while (findings.mutatedFrames < end && this.#witness?.socket.closed === false) await this.#play(writer.next());
    };
    await Promise.all(Array.from({ length: LANES }, runLane));
    await this.#judge(`${frames} mutated frames`);
  }

  /** One flood alone, so that a fault can be put down to it. */
  async sendFlood(name: string, frames: (Buffer | Buffer[])[]): Promise<void> {
    const client = await this.#logIn();
    client.send(...frames, request(1, 'channel.close'), request(LAST_CHANNEL, 'channel.open'));
    if ((await this.#readUntilOpen(client, LAST_CHANNEL)) !== LAST_CHANNEL) this.#report(`the connection ended by ${name}`);
    else await client.closeConnection();
    client.socket.destroy();
    await this.#judge(name);
  }

  async sendBeforeLogin(): Promise<void> {
    const before = this.#lookAtMemory();
    const frames = ['01000000001ff0', '01000000100000', '010000ffffffff'].map((head) =>
      Buffer.from(head.padEnd(2 * STRANGER_BYTES, '0'), 'hex'),
    );
    this.#residentBytes = 0;
    const strangers = Array.from({ length: STRANGERS }, () => this.#connect());
    for (const [at, { socket }] of strangers.entries()) {
      socket.write(PROTOCOL_HEADER);
      socket.write(frames[at % frames.length]);
    }
    await Promise.all(strangers.map(({ closed }) => closed));
    const grown = this.#residentBytes - before;
    if (grown > (STRANGERS * STRANGER_BYTES) / 4) this.#report(`the broker grew by ${grown} bytes for clients that had not logged in`);
    await this.#judge('long frames before the login');
  }

  async dispose(): Promise<void> {
    clearInterval(this.#timer);
    for (const client of this.#clients) client.socket.destroy();
    await this.#broker.dispose();
  }

  #connect(): RawClient {
    const client = new RawClient(this.#port);
    this.#clients.add(client);
    void client.closed.then(() => this.#clients.delete(client));
    this.#findings.connections += 1;
    return client;
  }

  async #logIn(): Promise<RawClient> {
    const client = this.#connect();
    client.send(PROTOCOL_HEADER);
    await client.expect('connection.start');
    await client.openConnection({});
    return client;
  }

  async #play({ bytes, mutatedBefore, ending }: Script): Promise<void> {
    const client = this.#connect();
    const last = mutatedBefore.length - 1;
    client.send(bytes);
    const opened = last < 0 ? last : await this.#readUntilOpen(client, last);
    this.#findings.mutatedFrames += (mutatedBefore[opened] ?? 0) + (opened === last ? 1 : 0);
    if (opened === last) {
      client.socket.end(ending);
      await this.#readUntilOpen(client, LAST_CHANNEL);
    }
    client.socket.destroy();
  }

  /** @returns the highest channel that was opened before the connection ended. */
  async #readUntilOpen(client: RawClient, last: number): Promise<number> {
    const { codes } = this.#findings;
    let opened = 0;
    while (opened < last) {
      const frame = await client.frameOrEnd();
      if (frame === null) break;
      if (frame.type !== FRAME.method) continue;
      const method = decodeMethod(frame.payload, 0, frame.payload.length);
      if (method.name === 'channel.open-ok') opened = frame.channel;
      if (method.name !== 'channel.close' && method.name !== 'connection.close') continue;
      codes.set(method.replyCode, (codes.get(method.replyCode) ?? 0) + 1);
      if (method.name === 'connection.close') break;
    }
    return opened;
  }

  /** Notes what the broker has reported since the last call. */
  async #judge(cause: string): Promise<void> {
    const findings = this.#findings;
    const { complaints, log } = this.#broker;
    this.#witness?.publish('witness', cause);
    const got = await this.#witness?.get('witness', true).catch(() => null);
    if (got?.body.toString() !== cause) this.#report(`another client was cut off by ${cause}`);
    for (const line of complaints.splice(0)) {
      const [, ms, thread] = /^held (\d+) (.*)$/.exec(line) ?? [];
      if (ms === undefined) this.#report(`${line} after ${cause}`);
      else if (thread.includes('shard')) {
        findings.heldMsMax = Math.max(findings.heldMsMax, Number(ms));
        if (Number(ms) >= HELD_MS_MAX) this.#report(`a shard was held for ${ms} ms by ${cause}`);
      }
    }
    for (const line of log.splice(0)) {
      if (line.level === 'error' || line.level === 'fatal') this.#report(`${JSON.stringify(line).slice(0, 1500)} after ${cause}`);
    }
    if (this.#residentBytes > MEMORY_BYTES_MAX) this.#report(`the broker took ${this.#residentBytes} bytes with ${cause}`);
    findings.residentBytesMax = Math.max(findings.residentBytesMax, this.#residentBytes);
    this.#residentBytes = 0;
    assert.ok(got, findings.faults.join('\n'));
  }

  /** A long run shows its faults while it goes on. */
  #report(fault: string): void {
    this.#findings.faults.push(fault);
    process.stderr.write(`${fault}\n`);
  }

  /** A broker that is far beyond the cap is ended, as its container would end it. */
  #lookAtMemory(): number {
    const path = `/proc/${this.#broker.pid}/statm`;
    const [, resident, shared] = existsSync(path) ? readFileSync(path, 'latin1').split(' ').map(Number) : [0, 0, 0];
    const bytes = (resident - shared) * PAGE_BYTES;
    this.#residentBytes = Math.max(this.#residentBytes, bytes);
    if (bytes > 2 * MEMORY_BYTES_MAX) void this.#broker.kill();
    return bytes;
  }
}
