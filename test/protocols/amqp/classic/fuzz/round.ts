import assert from 'node:assert/strict';
import { FRAME } from '../../../../../src/protocols/amqp/wire/frames.js';
import { decodeMethod } from '../../../../../src/protocols/amqp/wire/methods.js';
import type { Findings, FuzzedBroker } from '../../../fuzzed-broker.js';
import { methodFrame, PROTOCOL_HEADER, request } from '../frames.js';
import { RawClient } from '../raw-client.js';
import { declareExchange, declareQueue } from './scenes.js';
import type { Burst, Script, ScriptWriter } from './script.js';
import { EXCHANGES, QUEUES } from './values.js';

const LANES = { scripts: 48, bursts: 3 };
/** Connections that each send a mebibyte before their login. Together they may cost the broker a quarter of that. */
const STRANGERS = 256;
const STRANGER_BYTES = 2 ** 20;
const LAST_CHANNEL = 2047;

/** The connections that send scripts to one broker. */
export class Round {
  readonly #findings: Findings;
  readonly #broker: FuzzedBroker;
  readonly #port: number;
  readonly #clients = new Set<RawClient>();
  /** The queues that mutated declarations have made. */
  readonly #strayQueues = new Set<string>();
  /** It sends nothing wrong, so it must stay connected. */
  #witness: RawClient | null = null;

  constructor(broker: FuzzedBroker) {
    this.#broker = broker;
    this.#port = broker.portOf('amqp.tcp');
    this.#findings = broker.findings;
  }

  async start(): Promise<void> {
    const witness = await this.#logIn();
    this.#witness = witness;
    for (const method of [...EXCHANGES.map(declareExchange), ...QUEUES.map(declareQueue)]) {
      witness.send(methodFrame(1, method));
      assert.equal((await witness.method()).name, `${method.name}-ok`);
    }
    await witness.call(1, 'queue.declare', { queue: 'witness', exclusive: true });
    this.#broker.beginJudging();
  }

  /** Sends scripts or bursts on many connections at once, until the broker has read so many more mutated frames. */
  async sendScripts(writer: ScriptWriter, frames: number, kind: 'scripts' | 'bursts'): Promise<void> {
    const findings = this.#findings;
    const end = findings.mutatedFrames + frames;
    const runLane = async (): Promise<void> => {
      while (findings.mutatedFrames < end && this.#witness?.socket.closed === false)
        await (kind === 'scripts' ? this.#play(writer.next()) : this.#playBurst(writer.nextBurst()));
    };
    await Promise.all(Array.from({ length: LANES[kind] }, runLane));
    await this.#judge(`mutated frames in ${kind}`);
    await this.#deleteStrayQueues();
  }

  /** One flood alone, so that a fault can be put down to it. */
  async sendFlood(name: string, frames: (Buffer | Buffer[])[]): Promise<void> {
    const client = await this.#logIn();
    client.send(...frames, request(1, 'channel.close'), request(LAST_CHANNEL, 'channel.open'));
    if ((await this.#readUntilOpen(client, LAST_CHANNEL)) !== LAST_CHANNEL) this.#findings.report(`the connection ended by ${name}`);
    else await client.closeConnection();
    client.socket.destroy();
    await this.#judge(name);
  }

  async sendBeforeLogin(): Promise<void> {
    const before = this.#broker.lookAtMemory();
    const frames = ['01000000001ff0', '01000000100000', '010000ffffffff'].map((head) =>
      Buffer.from(head.padEnd(2 * STRANGER_BYTES, '0'), 'hex'),
    );
    const strangers = Array.from({ length: STRANGERS }, () => this.#connect());
    for (const [at, { socket }] of strangers.entries()) {
      socket.write(PROTOCOL_HEADER);
      socket.write(frames[at % frames.length]);
    }
    await Promise.all(strangers.map(({ closed }) => closed));
    const grown = this.#broker.residentBytes - before;
    if (grown > (STRANGERS * STRANGER_BYTES) / 4)
      this.#findings.report(`the broker grew by ${grown} bytes for clients that had not logged in`);
    await this.#judge('long frames before the login');
  }

  dispose(): void {
    for (const client of this.#clients) client.socket.destroy();
  }

  /** Otherwise each message would soon go to hundreds of queues. Each deletion has a channel of its own, because it may be refused. */
  async #deleteStrayQueues(): Promise<void> {
    const client = await this.#logIn();
    const queues = [...this.#strayQueues].slice(0, LAST_CHANNEL - 2);
    this.#strayQueues.clear();
    client.send(...queues.map((queue, at) => [request(at + 2, 'channel.open'), request(at + 2, 'queue.delete', { queue })]));
    client.send(request(0, 'connection.close'));
    await this.#readUntilOpen(client, LAST_CHANNEL);
    client.socket.destroy();
  }

  #connect(): RawClient {
    const client = new RawClient(this.#port);
    this.#clients.add(client);
    void client.closed.then(() => this.#clients.delete(client));
    return client;
  }

  async #logIn(): Promise<RawClient> {
    const client = this.#connect();
    client.send(PROTOCOL_HEADER);
    await client.expect('connection.start');
    await client.openConnection({});
    return client;
  }

  async #playBurst({ bytes, mutatedOn }: Burst): Promise<void> {
    const client = this.#connect();
    client.send(bytes);
    await this.#readUntilOpen(client, mutatedOn.length, (channel) => {
      this.#findings.mutatedFrames += mutatedOn[channel];
    });
    client.socket.destroy();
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
  async #readUntilOpen(client: RawClient, last: number, onRolledBack?: (channel: number) => void): Promise<number> {
    let opened = 0;
    while (opened < last) {
      const frame = await client.frameOrEnd();
      if (frame === null) break;
      if (frame.type !== FRAME.method) continue;
      const method = decodeMethod(frame.payload, 0, frame.payload.length);
      if (method.name === 'queue.declare-ok' && !QUEUES.includes(method.queue)) this.#strayQueues.add(method.queue);
      if (method.name === 'tx.rollback-ok') onRolledBack?.(frame.channel);
      if (method.name === 'channel.open-ok') opened = frame.channel;
      if (method.name !== 'channel.close' && method.name !== 'connection.close') continue;
      this.#findings.countError(method.replyCode);
      if (method.name === 'connection.close') break;
    }
    return opened;
  }

  /** Notes what the broker has reported since the last call. */
  async #judge(cause: string): Promise<void> {
    this.#witness?.publish('witness', cause);
    const got = await this.#witness?.get('witness', true).catch(() => null);
    if (got?.body.toString() !== cause) this.#findings.report(`another client was cut off by ${cause}`);
    this.#broker.judge(cause);
    assert.ok(got, this.#findings.faults.join('\n'));
  }
}
