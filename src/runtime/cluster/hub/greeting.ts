import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { SilenceWatch } from '../../core/threads/silence-watch.js';
import { Handshake, type HandshakeOptions, type HandshakeOutcome } from './handshake.js';

/** The time for TLS and the handshake together. */
const GREETING_MS_MAX = 4000;
/** The kernel repeats a lost SYN after ever longer pauses. A new attempt finds a healed network sooner. */
const CONNECT_MS_MAX = 1500;
const BINDING_BYTES = 32;

/** A connection that has not authenticated yet. It ends in exactly one outcome, within a deadline. */
export class Greeting {
  #socket: Socket;
  readonly #onOutcome: (outcome: HandshakeOutcome, socket: Socket) => void;
  /** It is never told of a sign of life, so it measures the age of the connection in time in which this thread ran. */
  readonly #age = new SilenceWatch(GREETING_MS_MAX);
  #isOver = false;

  constructor(socket: Socket, onOutcome: (outcome: HandshakeOutcome, socket: Socket) => void) {
    this.#socket = socket;
    this.#onOutcome = onOutcome;
    this.#watch(socket);
  }

  /** Begins the handshake. @param socket is connected. It is the first one, or the TLS socket on top of that. */
  begin(socket: Socket, options: Omit<HandshakeOptions, 'binding' | 'write'>): void {
    if (this.#isOver) return;
    if (socket !== this.#socket) this.#watch(socket);
    this.#socket = socket;
    socket.setNoDelay(true);
    const binding =
      socket instanceof TLSSocket
        ? socket.exportKeyingMaterial(BINDING_BYTES, 'EXPERIMENTAL robustmq link', Buffer.alloc(0))
        : Buffer.alloc(0);
    const handshake = new Handshake({ ...options, binding, write: (bytes) => void socket.write(bytes) });
    const onData = (chunk: Buffer): void => {
      const outcome = this.#isOver ? null : handshake.read(chunk);
      if (outcome === null) return;
      socket.off('data', onData);
      this.#end(outcome);
    };
    socket.on('data', onData).resume();
  }

  tick(nowMs: number): void {
    const { connecting } = this.#socket;
    this.#age.silenceMsMax = connecting ? CONNECT_MS_MAX : GREETING_MS_MAX;
    if (this.#age.isSilent(nowMs)) this.abort(connecting ? 'the connection timed out' : 'the handshake timed out');
  }

  /** Another thread has taken the connection, so there is no outcome. */
  release(): void {
    this.#isOver = true;
    this.#socket.destroy();
  }

  abort(why: string): void {
    this.#end({ kind: 'failed', why, isPassing: true });
  }

  #watch(socket: Socket): void {
    socket.on('error', (error: NodeJS.ErrnoException) => {
      // Errors of the network name a system call. The others are about certificates, and will not go away by themselves.
      this.#end({ kind: 'failed', why: error.message, isPassing: error.syscall !== undefined || error.code === 'ECONNRESET' });
    });
    socket.on('close', () => this.abort('the connection was closed during the handshake'));
  }

  #end(outcome: HandshakeOutcome): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const socket = this.#socket;
    // TLS writes a refusal only after the read that caused it has returned.
    if (outcome.kind === 'failed') setImmediate(() => socket.destroy());
    this.#onOutcome(outcome, socket);
  }
}
