import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../src/base/clock.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { SeededRandom } from '../../../src/base/random.js';
import type { HostedClient, ProtocolHost, Shortage } from '../../../src/broker/host/ports.js';
import { Connection } from '../../../src/broker/topics/clients/connection.js';
import { AmqpEngine } from '../../../src/protocols/amqp/engine.js';
import type { Refusal } from '../../../src/protocols/amqp/message/refusal.js';
import type { Socket, Wire, WireParts } from '../../../src/protocols/amqp/ports.js';
import { COUNTS_COUNT } from '../../../src/telemetry/metrics/slots.js';
import { EVENT } from '../../../src/transport/ports.js';
import { WireViolation } from '../../../src/wire/violation.js';

const CLASSIC = Buffer.from('AMQP\x00\x00\x09\x01', 'latin1');
const MIB = 2 ** 20;

/** A frame of the test wire: its length, and then bytes whose first is an order to the wire. */
function frame(text: string): Buffer {
  const bytes = Buffer.alloc(4 + text.length);
  bytes.writeUInt32BE(text.length);
  bytes.write(text, 4);
  return bytes;
}

/** The engine with one connection, between a transport and a wire that the test plays. */
class Rig implements Wire {
  readonly clock = new ManualClock();
  readonly engine: AmqpEngine;
  readonly taken: string[] = [];
  readonly events: string[] = [];
  readonly connection = {
    id: 7,
    pauses: 0,
    phase: 'waiting',
    identity: null,
    software: '',
    resumedAtMs: Number.NEGATIVE_INFINITY,
    silenceMsMax: Connection.prototype.silenceMsMax,
  };
  socket!: Socket;
  client!: HostedClient;
  shortage: Shortage | null = null;
  isReady = true;
  isTurnSpent = false;
  outputBytes = 0;
  readonly #rows = new Int32Array(8);
  readonly #arena = new Uint8Array(MIB);
  readonly #later: (() => void)[] = [];
  readonly #waiting: (() => void)[] = [];
  /** Views that are read only when the model is flushed, as those of published messages are. */
  readonly #views: Buffer[] = [];

  constructor(header: Buffer | null = CLASSIC) {
    const rig = this;
    const commands = {
      sendCopy: (_id: number, bytes: Uint8Array) => this.events.push(`sent ${Buffer.from(bytes).toString('hex')}`),
      close: () => this.events.push('close'),
    };
    const host = {
      transport: { rows: this.#rows, arena: this.#arena, commands, inputBudget: { bytesMax: 0 }, outputBytesOf: () => this.outputBytes },
      clock: this.clock,
      log: SILENT_LOGGER,
      counts: new Float64Array(COUNTS_COUNT),
      unavailable: null,
      get isTurnSpent() {
        return rig.isTurnSpent;
      },
      later: (work: () => void) => this.#later.push(work),
      watchShortage: () => this.shortage,
      enter: (_id: number, _tag: number, client: HostedClient) => {
        this.client = client;
        return { connection: this.connection };
      },
      addressOf: () => ({ address: '', port: 0 }),
      pause: () => this.connection.pauses++,
      resume: () => this.connection.pauses--,
      leave: () => this.events.push('left'),
    };
    const open = (name: string) => (socket: Socket) => {
      this.socket = socket;
      this.events.push(name);
      return this;
    };
    const parts = {
      model: {
        get isReady() {
          return rig.isReady;
        },
        whenReady: (done: () => void) => (this.isReady ? done() : this.#waiting.push(done)),
        flush: () => this.taken.push(...this.#views.splice(0).map(String)),
      },
      wires: { classic: open('classic'), standard: open('standard') },
      settings: () => ({ messageBytesMax: 16 * 2 ** 20, handshakeMs: 10_000 }),
      openLogin: () => ({ abandon: () => {} }),
      whyUnavailable: () => null,
      onTick: () => {},
    };
    this.engine = new AmqpEngine(host as unknown as ProtocolHost, parts as unknown as WireParts);
    this.engine.onOpen(this.connection.id, 1);
    if (header !== null) this.read(header);
  }

  static opened(): Rig {
    const rig = new Rig();
    rig.socket.opened('test');
    rig.events.length = 0;
    return rig;
  }

  read(...parts: readonly Buffer[]): void {
    const bytes = Buffer.concat(parts);
    this.#arena.set(bytes, 5);
    this.row(EVENT.frame, bytes.length);
    this.#arena.fill(0xff, 0, bytes.length + 5);
  }

  row(kind: number, length = 0): void {
    this.#rows.set([kind, this.connection.id, 5, length]);
    this.engine.onRows(0, 1);
  }

  runLater(): void {
    if (this.isReady) for (const done of this.#waiting.splice(0)) done();
    for (const work of this.#later.splice(0)) work();
  }

  pass(ms: number): void {
    this.clock.advance(ms);
    this.engine.onTick();
  }

  onInput(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at + 4 <= to && at + 4 + bytes.readUInt32BE(at) <= to) {
      const view = bytes.subarray(at + 4, at + 4 + bytes.readUInt32BE(at));
      const order = String.fromCharCode(view[0]);
      at += 4 + view.length;
      if (order === '!') throw new WireViolation('bad');
      this.#views.push(view);
      if (order === 'H' || order === 'Y') this.socket.hold();
      if (order === 'Y') this.socket.release();
      if (order === 'H' || order === 'Y') break;
    }
    return at;
  }

  onTimer(): void {
    this.events.push('timer');
  }

  onFlowChanged(): void {
    this.events.push(`flow ${this.socket.alarm}`);
  }

  end(why: Refusal): void {
    this.events.push(why.reply);
  }

  onClosed(): void {
    this.events.push('closed');
  }
}

test('amqp engine: the protocol header chooses the wire, or is answered with one that is served', () => {
  const sasl = ['sent 414d515003010000', 'close'];
  for (const [header, events] of [
    ['AMQP\x00\x00\x09\x01', ['classic']],
    ['AMQP\x01\x01\x00\x09', ['classic']],
    ['AMQP\x03\x01\x00\x00', ['standard']],
    ['AMQP\x00\x01\x00\x00', ['standard']],
    ['AMQP\x00\x00\x09\x02', ['sent 414d515000000901', 'close']],
    ['AMQP\x02\x01\x00\x00', sasl],
    ['GET / HT', sasl],
  ] as const) {
    const rig = new Rig(null);
    for (const byte of Buffer.from(header, 'latin1')) rig.read(Buffer.of(byte));
    assert.deepEqual(rig.events, events, header);
  }
});

test('amqp engine: frames arrive whole and in order, however reads cut them and the wire holds the socket', () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 60; round += 1) {
    const rig = Rig.opened();
    const sizeMax = [10, 3000, 70_000][round % 3];
    const texts = Array.from({ length: 60 }, (_, at) => `${'HYaaaaaa'[random.below(8)]}${at}`.padEnd(random.below(sizeMax), String(at)));
    const bytes = Buffer.concat(texts.map(frame));
    let released = 0;
    for (let at = 0, steps = 0; rig.taken.length < texts.length; steps += 1) {
      assert.ok(steps < 100_000, 'no frame is left behind');
      const length = 1 + random.below([20, 5000, 130_000][random.below(3)]);
      rig.isTurnSpent = random.below(5) === 0;
      // A read may already be under way when the pause begins.
      if (at < bytes.length && (rig.connection.pauses === 0 || random.below(4) === 0)) {
        rig.read(bytes.subarray(at, at + length));
        at += length;
      }
      if (random.below(2) === 0) continue;
      for (; released < rig.taken.filter((text) => text[0] === 'H').length; released += 1) rig.socket.release();
      rig.runLater();
    }
    assert.deepEqual(rig.taken, texts);
    assert.deepEqual([rig.engine.keptBytes, rig.connection.pauses], [0, 0]);
  }
});

test('amqp engine: input waits for the model and for a client that reads nothing, which misses no heartbeat meanwhile', () => {
  const rig = Rig.opened();
  rig.isReady = false;
  rig.read(frame('a'));
  rig.pass(5000);
  rig.runLater();
  assert.deepEqual([rig.taken, rig.connection.pauses, rig.socket.receivedAtMs], [[], 1, 5000]);
  rig.isReady = true;
  rig.runLater();
  rig.row(EVENT.congested);
  rig.read(frame('b'));
  rig.outputBytes = 17 * MIB;
  rig.read(frame('c'));
  rig.runLater();
  assert.deepEqual(rig.taken, ['a', 'b']);
  rig.row(EVENT.relieved);
  rig.runLater();
  assert.deepEqual([rig.taken, rig.connection.pauses], [['a', 'b', 'c'], 0]);
});

test('amqp engine: frames that came before the peer closed its socket are served, but are not waited for long', () => {
  for (const isReleased of [true, false]) {
    const rig = Rig.opened();
    rig.read(frame('H'), frame('last'));
    rig.row(EVENT.closed);
    assert.deepEqual(rig.events, []);
    if (isReleased) rig.socket.release();
    else rig.pass(3000);
    rig.runLater();
    rig.runLater();
    assert.deepEqual([rig.taken, rig.events], [isReleased ? ['H', 'last'] : ['H'], ['closed', 'left']]);
    assert.deepEqual([rig.engine.connectionCount, rig.engine.keptBytes], [0, 0]);
  }
});

test('amqp engine: a handshake is limited in time and in input', () => {
  const slow = new Rig();
  slow.pass(9900);
  assert.deepEqual(slow.events, ['classic']);
  slow.pass(100);
  const long = new Rig();
  long.read(frame('a'.repeat(20_000)).subarray(0, 17_000));
  for (const { events } of [slow, long]) assert.deepEqual(events, ['classic', 'close']);
  long.row(EVENT.closed);
  assert.equal(long.engine.keptBytes, 0);
});

test('amqp engine: a timer comes once, at its latest time, and an alarm reaches the wire', () => {
  const rig = Rig.opened();
  rig.socket.wakeAt(100);
  rig.socket.wakeAt(200_050);
  rig.pass(200_000);
  assert.deepEqual(rig.events, []);
  rig.pass(100);
  for (const shortage of ['disk', 'disk', 'memory', null] as const) {
    rig.shortage = shortage;
    rig.pass(100);
  }
  assert.deepEqual(rig.events, ['timer', 'flow low on disk', 'flow low on memory', 'flow null']);
});

test('amqp engine: a violation, a kick and a shutdown end the connection, also if the client does not answer', () => {
  const [violating, kicked, drained] = [Rig.opened(), Rig.opened(), Rig.opened()];
  violating.read(frame('!'), frame('after'));
  kicked.client.end('banned');
  drained.engine.beginDrain();
  drained.engine.beginDrain();
  for (const rig of [violating, kicked, drained]) {
    rig.pass(3000);
    rig.row(EVENT.closed);
    assert.deepEqual([rig.taken, rig.events], [[], [rig === violating ? 'FRAME_ERROR' : 'CONNECTION_FORCED', 'close', 'closed', 'left']]);
  }
});

test('amqp engine: reserved bytes are limited, and come back when the socket closes', () => {
  const rig = Rig.opened();
  assert.deepEqual(
    [1, 2, 3].map(() => rig.socket.reserve(16 * MIB)),
    [true, true, false],
  );
  rig.row(EVENT.closed);
  assert.equal(rig.engine.keptBytes, 0);
});
