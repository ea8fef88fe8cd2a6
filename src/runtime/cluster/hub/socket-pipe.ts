import { writevSync } from 'node:fs';
import { connect, Socket } from 'node:net';
import { connect as connectTls, Server as TlsServer } from 'node:tls';
import { systemCodeOf } from '../../../base/errors.js';
import { sharedLookup } from '../../../base/host-lookups.js';
import { WireViolation } from '../../../wire/violation.js';
import { headOf, PacketReader } from './link-format.js';
import { copyOfPacket } from './packet.js';
import { greetingOf, secretOf } from './pipe-greeting.js';
import type { PipeReader, PipeReaderEvents, PipeWriter, PipeWriterEvents } from './ports.js';

/* A pipe between threads of two nodes. The reader dials. The writer is the client of TLS, so its hub reads nothing but the greeting. */

/** OpenSSL ties an external pre-shared key to SHA-256. */
const TLS_OPTIONS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;
/** The reader sends nothing, so its kernel probes a silent connection. That finds one which is lost while the hubs stay linked. */
const KEEP_ALIVE_MS = 1000;

export class SocketWriter implements PipeWriter {
  readonly ticket: Uint8Array;
  isOpen = false;
  readonly #isSecure: boolean;
  readonly #events: PipeWriterEvents;
  #socket: Socket | null = null;
  #descriptor = -1;
  isClosed = false;

  constructor(ticket: Uint8Array, isSecure: boolean, events: PipeWriterEvents) {
    this.ticket = ticket;
    this.#isSecure = isSecure;
    this.#events = events;
  }

  get waitingBytes(): number {
    return this.#socket?.writableLength ?? 0;
  }

  /** Takes the connection that the hub has accepted. */
  adopt(descriptor: number): void {
    const socket = new Socket({ fd: descriptor, readable: true, writable: true }).setNoDelay(true);
    this.#descriptor = descriptor;
    this.#use(socket);
    if (!this.#isSecure) {
      this.#becomeOpen(socket);
      return;
    }
    const secure = connectTls({
      ...TLS_OPTIONS,
      socket,
      ca: [],
      pskCallback: () => ({ psk: secretOf(this.ticket), identity: 'pipe' }),
      checkServerIdentity: () => undefined,
    });
    this.#use(secure);
    // TLS 1.3 reports a handshake with a pre-shared key as a resumed session. A peer that shows a certificate instead lacks the key.
    secure.once('secureConnect', () => (secure.isSessionReused() ? this.#becomeOpen(secure) : secure.destroy()));
  }

  send(packet: Uint8Array): void {
    const socket = this.#socket;
    if (socket === null || !socket.writable) return;
    const head = headOf(packet);
    const written = this.#isSecure || socket.writableLength > 0 ? 0 : this.#tryWrite(socket, head, packet);
    if (written === head.length + packet.length || socket.destroyed) return;
    socket.write(Buffer.concat([head.subarray(written), packet.subarray(Math.max(0, written - head.length))]), this.#onWritten);
  }

  close(): void {
    this.isClosed = true;
    this.#socket?.destroy();
  }

  /** The kernel usually takes the whole packet at once, which saves a copy and the work of a stream. */
  #tryWrite(socket: Socket, head: Uint8Array, packet: Uint8Array): number {
    try {
      return writevSync(this.#descriptor, [head, packet]);
    } catch (error) {
      if (systemCodeOf(error) !== 'EAGAIN') socket.destroy();
      return 0;
    }
  }

  #use(socket: Socket): void {
    this.#socket = socket;
    for (const event of ['error', 'end', 'close']) socket.on(event, this.#onLost);
  }

  #becomeOpen(socket: Socket): void {
    socket.resume();
    this.isOpen = true;
    this.#events.onOpen();
  }

  readonly #onWritten = (): void => {
    if (!this.isClosed) this.#events.onSent();
  };

  readonly #onLost = (): void => {
    if (this.isClosed) return;
    this.close();
    this.#events.onLost();
  };
}

export interface SocketReaderOptions {
  readonly address: { readonly host: string; readonly port: number };
  readonly ticket: Uint8Array;
  readonly isSecure: boolean;
  /** All readers of a thread may share it. */
  readonly readBuffer: Uint8Array;
}

export class SocketReader implements PipeReader {
  isClosed = false;
  readonly #events: PipeReaderEvents;
  readonly #packets: PacketReader;
  #socket: Socket;
  #isReading = true;

  constructor({ address, ticket, isSecure, readBuffer }: SocketReaderOptions, events: PipeReaderEvents) {
    this.#events = events;
    this.#packets = new PacketReader((packet, isOwned) => events.onPacket(isOwned ? new Uint8Array(packet.buffer) : copyOfPacket(packet)));
    const to = { ...address, lookup: sharedLookup, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
    const onread = { buffer: readBuffer, callback: (length: number) => this.#read(readBuffer.subarray(0, length)) };
    this.#socket = this.#watch(connect(isSecure ? to : { ...to, onread }));
    this.#socket.write(greetingOf(ticket), (error) => {
      if (isSecure && !error && !this.isClosed) this.#beginTls(secretOf(ticket));
    });
  }

  setReading(isReading: boolean): void {
    this.#isReading = isReading;
    if (isReading) this.#socket.resume();
    else this.#socket.pause();
  }

  close(): void {
    this.isClosed = true;
    this.#socket.destroy();
  }

  /** The server has no certificate, so only a client with the key completes the handshake. */
  #beginTls(secret: Buffer): void {
    const server = new TlsServer({ ...TLS_OPTIONS, pskCallback: () => secret }, (secure) => {
      this.#socket = this.#watch(secure).on('data', (chunk: Buffer) => this.#read(chunk));
    });
    server.on('tlsClientError', this.#onLost).emit('connection', this.#socket);
  }

  #watch(socket: Socket): Socket {
    return socket.on('error', this.#onLost).on('end', this.#onLost).on('close', this.#onLost);
  }

  /** @returns whether to read on. */
  #read(chunk: Uint8Array): boolean {
    try {
      if (!this.isClosed) this.#packets.read(chunk);
    } catch (error) {
      // A RangeError means that there is no memory for a packet.
      if (!(error instanceof WireViolation || error instanceof RangeError)) throw error;
      this.#onLost();
    }
    return this.#isReading || this.isClosed;
  }

  readonly #onLost = (): void => {
    if (this.isClosed) return;
    this.close();
    this.#events.onLost();
  };
}
