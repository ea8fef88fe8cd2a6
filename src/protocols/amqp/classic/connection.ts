import { assert } from '../../../base/assert.js';
import { WireViolation } from '../../../wire/violation.js';
import type { Access } from '../access/ports.js';
import { Refusal } from '../message/refusal.js';
import type { Client, ClientEvents } from '../model/ports.js';
import type { OpenWire, Socket, Wire } from '../ports.js';
import { FRAME, FRAME_END, FRAME_HEAD_BYTES, FRAME_OVERHEAD_BYTES, HEADER_HEAD_BYTES, u16At, u32At } from '../wire/frames.js';
import { decodeMethod, idOf, type Method } from '../wire/methods.js';
import { ClassicChannel } from './channel.js';
import { closeFields, errorText, frameError, NO_METHOD, unexpectedFrame, unexpectedMethod } from './errors.js';
import { Handshake, type HandshakeEvents } from './handshake.js';
import { Output } from './output.js';
import type { Host } from './ports.js';

/** How long the client has for `connection.close-ok`, and how long one that is told nothing waits for the end, as in RabbitMQ. */
const CLOSE_DELAY_MS = 3000;
/** After a broken frame the answer cannot be found in the input. The client only gets the time to read the reason. */
const BROKEN_CLOSE_DELAY_MS = 500;
/** The work of one turn. The rest of the input waits for the next. */
const TURN_UNITS = 8192;
const PUBLISH = idOf('basic.publish');
const CLOSE = idOf('connection.close');
const CLOSE_OK = idOf('connection.close-ok');

/**
 * `leaving`: the client has sent `connection.close`, and gets the answer when its requests are done and its queues released.
 * `closing`: the broker has sent it, and waits for the answer. `dropping`: the input is ignored until the socket is closed.
 */
type Phase = 'handshake' | 'running' | 'leaving' | 'closing' | 'dropping' | 'closed';

export const openClassic: OpenWire = (socket) => new ClassicConnection(socket);

/** One connection of AMQP 0-9-1: it cuts the input into frames, and has channel 0. */
class ClassicConnection implements Wire, Host, HandshakeEvents, ClientEvents {
  readonly socket: Socket;
  readonly output: Output;
  takesCancels = false;
  #takesBlocked = false;
  #phase: Phase = 'handshake';
  #handshake: Handshake | null;
  /** Null before the connection is open, and once it is given back to the model. */
  #client: Client | null = null;
  readonly #channels = new Map<number, ClassicChannel>();
  /** The channel of the previous frame of this input. Only it may refer to the input, for a message whose body has not come yet. */
  #lastChannel: ClassicChannel | undefined;
  #channelMax = 0;
  #heartbeatMs = 0;
  #closeReason = '';
  #unitsLeft = 0;

  /* The reasons for holding the input back, and whether the socket is held for them. */
  /** The next frame is for this channel, which waits for an answer. -1: there is no such channel. */
  #awaited = -1;
  #isFull = false;
  #isBlocked = false;
  #isHeld = false;

  constructor(socket: Socket) {
    this.socket = socket;
    this.output = new Output(socket);
    this.#handshake = new Handshake(socket, this.output, this);
    this.#handshake.start();
  }

  get isRunning(): boolean {
    return this.#phase === 'running';
  }

  get client(): Client {
    assert(this.#client !== null, 'channels are used only while the connection is open');
    return this.#client;
  }

  onInput(bytes: Buffer, from: number, to: number): number {
    this.#unitsLeft = TURN_UNITS;
    let at = from;
    while (to - at >= FRAME_HEAD_BYTES && !this.#isHeld && this.#phase !== 'dropping' && this.#phase !== 'closed') {
      const type = bytes[at];
      const size = u32At(bytes, at + 3);
      const start = at + FRAME_HEAD_BYTES;
      const end = start + size;
      // Old clients do not count the overhead of a frame, so RabbitMQ does not either.
      if (size > this.output.frameMax) {
        const problem = `{frame_too_large,${size},${this.output.frameMax - FRAME_OVERHEAD_BYTES}}`;
        this.#breakOff(frameError(type, bytes.subarray(0, 0), problem));
      } else if (end >= to) break;
      else if (bytes[end] !== FRAME_END)
        this.#breakOff(frameError(type, bytes.subarray(start, end), `{invalid_frame_end_marker,${bytes[end]}}`));
      else if (this.#unitsLeft <= 0 || this.socket.model.mustYield) {
        this.socket.hold();
        this.socket.release();
        break;
      } else if (this.#takeFrame(type, u16At(bytes, at + 1), bytes, start, end)) at = end + 1;
    }
    this.#lastChannel?.onInputEnd();
    this.#lastChannel = undefined;
    return this.#phase === 'dropping' || this.#phase === 'closed' ? to : at;
  }

  onTimer(): void {
    const { socket } = this;
    if (this.#phase === 'closing' || this.#phase === 'dropping') this.#close(this.#closeReason);
    else if (this.#heartbeatMs === 0 || this.#phase === 'closed') return;
    else if (socket.nowMs - socket.receivedAtMs >= 2 * this.#heartbeatMs) {
      this.#close(`missed heartbeats from client, timeout: ${this.#heartbeatMs / 1000}s`);
    } else {
      const isDue = socket.nowMs - socket.sentAtMs >= this.#heartbeatMs / 2;
      if (isDue) this.output.sendHeartbeat();
      const sentAtMs = isDue ? socket.nowMs : socket.sentAtMs;
      socket.wakeAt(Math.min(sentAtMs + this.#heartbeatMs / 2, socket.receivedAtMs + 2 * this.#heartbeatMs));
    }
  }

  onFlowChanged(): void {
    if (this.#phase !== 'running') return;
    if (this.#isBlocked && this.socket.alarm === null) {
      this.#isBlocked = false;
      if (this.#takesBlocked) this.output.send(0, { name: 'connection.unblocked' });
      this.#updateHold();
    }
    if (!this.socket.isCongested) for (const channel of this.#channels.values()) channel.onUncongested();
  }

  end(why: Refusal): void {
    if (this.#phase !== 'running' && this.#phase !== 'handshake') return;
    this.onRefused(why, NO_METHOD, true);
    // It is no error of the client, so it is not logged as one.
    this.#closeReason = '';
  }

  onClosed(): void {
    this.#phase = 'closed';
    this.#releaseClient();
  }

  onBackPressure(isFull: boolean): void {
    this.#isFull = isFull;
    this.#updateHold();
  }

  onStep(): void {
    this.#stopAwaiting(0);
  }

  onOpened(access: Access): void {
    const handshake = this.#handshake;
    if (handshake === null || this.#phase !== 'handshake') return;
    const report = handshake.report();
    this.takesCancels = handshake.hasCapability('consumer_cancel_notify');
    this.#takesBlocked = handshake.hasCapability('connection.blocked');
    this.#channelMax = report.channelMax || 0xffff;
    this.#heartbeatMs = 1000 * report.heartbeatSeconds;
    this.output.frameMax = report.frameMax || this.socket.settings.messageBytesMax + FRAME_OVERHEAD_BYTES;
    this.#handshake = null;
    this.#phase = 'running';
    this.#client = this.socket.connect(access, this, report);
    this.output.send(0, { name: 'connection.open-ok', knownHosts: '' });
    this.socket.opened(handshake.software);
    if (this.#heartbeatMs > 0) this.socket.wakeAt(this.socket.nowMs + this.#heartbeatMs / 2);
    this.#stopAwaiting(0);
  }

  onRefused(why: Refusal, cause: number, isTold: boolean): void {
    if (this.#phase !== 'handshake' && this.#phase !== 'running') return;
    this.#phase = isTold ? 'closing' : 'dropping';
    this.#closeReason = errorText(why);
    if (isTold) this.output.send(0, { name: 'connection.close', ...closeFields(why, cause) });
    this.#releaseClient();
    this.#updateHold();
    this.socket.wakeAt(this.socket.nowMs + CLOSE_DELAY_MS);
  }

  fail(why: Refusal, cause: number): void {
    this.onRefused(why, cause, this.#handshake === null || this.#handshake.state === 'opening');
  }

  onChannelReady(number: number, isClosed: boolean): void {
    if (isClosed && this.#channels.delete(number)) {
      if (this.#lastChannel?.number === number) this.#lastChannel = undefined;
      this.client.access.closeChannel();
    }
    this.#stopAwaiting(number);
    if (this.#phase === 'leaving') this.#maybeLeave();
  }

  spend(units: number): void {
    this.#unitsLeft -= units;
  }

  /** @returns false if the frame has to wait. The socket is then held. */
  #takeFrame(type: number, number: number, bytes: Buffer, from: number, to: number): boolean {
    const id = type === FRAME.method && to - from >= 4 ? u32At(bytes, from) : NO_METHOD;
    this.#unitsLeft -= 1;
    if (this.#phase === 'leaving' || this.#phase === 'closing') {
      if (this.#phase === 'closing' && number === 0 && (id === CLOSE || id === CLOSE_OK)) {
        if (id === CLOSE) this.output.send(0, { name: 'connection.close-ok' });
        this.#close(this.#closeReason);
      }
      return true;
    }

    let channel = this.#lastChannel;
    if (channel?.number !== number) {
      channel?.onInputEnd();
      if (this.#phase !== 'running' && this.#phase !== 'handshake') return true;
      channel = this.#channels.get(number);
      this.#lastChannel = channel;
    }
    if (channel === undefined ? this.#handshake?.isWaiting : channel.isWaiting) this.#awaited = channel === undefined ? 0 : number;
    else if (id === PUBLISH && channel?.isOpen && this.socket.alarm !== null) this.#block(this.socket.alarm);
    else {
      try {
        if (!isKnownFrame(type, to - from)) this.fail(frameError(type, bytes.subarray(from, to), 'unknown_frame'), NO_METHOD);
        else if (channel !== undefined && type !== FRAME.heartbeat) channel.onFrame(type, bytes, from, to);
        else this.#onOtherFrame(type, number, bytes, from, to);
      } catch (error) {
        if (!(error instanceof WireViolation)) throw error;
        this.fail(new Refusal('FRAME_ERROR', error.message), type === FRAME.method ? id : PUBLISH);
      }
      return true;
    }
    this.#updateHold();
    return false;
  }

  /** A heartbeat, a frame of channel 0, or one of a channel that is not open. */
  #onOtherFrame(type: number, number: number, bytes: Buffer, from: number, to: number): void {
    if (number === 0 && type === FRAME.heartbeat) return;
    if (number === 0 ? type !== FRAME.method : type === FRAME.heartbeat || this.#handshake !== null) {
      this.fail(unexpectedFrame(type, bytes.subarray(from, to)), NO_METHOD);
    } else if (type !== FRAME.method) {
      this.fail(new Refusal('UNEXPECTED_FRAME', 'expected method frame, got non method frame instead'), NO_METHOD);
    } else if (number === 0) this.#onMethod(decodeMethod(bytes, from, to));
    else this.#openChannel(number, decodeMethod(bytes, from, to));
  }

  #onMethod(method: Method): void {
    if (this.#handshake !== null) this.#handshake.onMethod(method);
    else if (method.name === 'connection.close') {
      this.#phase = 'leaving';
      for (const channel of this.#channels.values()) channel.mute();
      this.#maybeLeave();
    } else if (method.name === 'connection.update-secret') this.#updateSecret(method);
    else this.fail(unexpectedMethod('running'), idOf(method.name));
  }

  /** All input waits meanwhile, because the new secret may change what the client is allowed to do. */
  #updateSecret(method: Method<'connection.update-secret'>): void {
    this.#awaited = 0;
    this.#updateHold();
    this.socket.login.updateSecret(method.newSecret, (refusal) => {
      if (refusal !== null) this.fail(refusal, idOf(method.name));
      else if (this.#phase === 'running') this.output.send(0, { name: 'connection.update-secret-ok' });
      this.#stopAwaiting(0);
    });
  }

  #openChannel(number: number, method: Method): void {
    const count = this.#channels.size;
    if (count >= this.#channelMax) {
      const text = `number of channels opened (${count}) has reached the negotiated channel_max (${this.#channelMax})`;
      this.fail(new Refusal('NOT_ALLOWED', text), NO_METHOD);
    } else if (method.name !== 'channel.open') this.fail(new Refusal('CHANNEL_ERROR', "expected 'channel.open'"), idOf(method.name));
    else {
      const refusal = this.client.access.openChannel();
      if (refusal !== null) {
        this.fail(refusal, NO_METHOD);
        return;
      }
      this.#channels.set(number, new ClassicChannel(this, number));
      this.output.send(number, { name: 'channel.open-ok', channelId: Buffer.alloc(0) });
    }
  }

  #block(reason: string): void {
    this.#isBlocked = true;
    if (this.#takesBlocked) this.output.send(0, { name: 'connection.blocked', reason });
  }

  #stopAwaiting(number: number): void {
    if (this.#awaited !== number) return;
    this.#awaited = -1;
    this.#updateHold();
  }

  #updateHold(): void {
    if (this.#phase === 'closed') return;
    const isTaking = this.#phase === 'running' || this.#phase === 'handshake';
    const mustHold = isTaking && (this.#awaited >= 0 || this.#isFull || this.#isBlocked);
    if (mustHold === this.#isHeld) return;
    this.#isHeld = mustHold;
    if (mustHold) this.socket.hold();
    else this.socket.release();
  }

  #maybeLeave(): void {
    for (const channel of this.#channels.values()) if (channel.isWaiting) return;
    this.#releaseClient(() => {
      if (this.#phase !== 'leaving') return;
      this.output.send(0, { name: 'connection.close-ok' });
      this.#close('');
    });
  }

  /** The input cannot be cut into frames any more. */
  #breakOff(why: Refusal): void {
    const wasOpen = this.#handshake === null;
    if (this.#phase === 'leaving') this.#closeReason = errorText(why);
    this.fail(why, NO_METHOD);
    this.#phase = 'dropping';
    this.#releaseClient();
    if (wasOpen) this.socket.wakeAt(this.socket.nowMs + BROKEN_CLOSE_DELAY_MS);
  }

  #close(reason: string): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closed';
    this.#releaseClient();
    this.socket.close(reason);
  }

  /** As in RabbitMQ, a delivery that is unacknowledged at the end counts as failed, however the connection ends. */
  #releaseClient(done?: () => void): void {
    const client = this.#client;
    if (client === null) return;
    for (const channel of this.#channels.values()) {
      channel.abandon();
    }
    this.#channels.clear();
    this.#client = null;
    client.close(true, done);
  }
}

function isKnownFrame(type: number, size: number): boolean {
  if (type === FRAME.method) return size >= 4;
  if (type === FRAME.header) return size >= HEADER_HEAD_BYTES;
  return type === FRAME.body || (type === FRAME.heartbeat && size === 0);
}
