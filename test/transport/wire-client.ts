import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect, type SecureVersion, type TLSSocket } from 'node:tls';
import type { ConnectionId } from '../../src/transport/ports.js';
import { eventually } from '../resilience/deadline.js';
import { TestAuthority } from '../runtime/test-authority.js';
import { type GateRig, type GateRigOptions, materialOf } from './gate-rig.js';
import { clientFrame } from './websocket/client-frame.js';

/** The first bytes of WebSocket frames. */
export const FRAME = { first: 0x02, middle: 0x00, last: 0x80, text: 0x81, binary: 0x82, close: 0x88, ping: 0x89, pong: 0x8a } as const;

export const UPGRADE_REQUEST: Buffer = Buffer.from(
  'GET /mqtt HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n' +
    'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n',
);

/** The same request with Chromium's offer of compression. */
const DEFLATE_REQUEST = Buffer.concat([
  UPGRADE_REQUEST.subarray(0, -2),
  Buffer.from('Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits\r\n\r\n'),
]);

/** Returns the payloads of the broker's frames that have this first byte. */
export function payloadsOf(bytes: Buffer, firstByte: number): Buffer[] {
  const payloads: Buffer[] = [];
  for (let at = 0; at < bytes.length;) {
    const short = bytes[at + 1];
    const [header, length] =
      short === 127 ? [10, bytes.readUInt32BE(at + 6)] : short === 126 ? [4, bytes.readUInt16BE(at + 2)] : [2, short];
    if (bytes[at] === firstByte) payloads.push(bytes.subarray(at + header, at + header + length));
    at += header + length;
  }
  return payloads;
}

/** Returns a listener for each kind of stream that the reactor has. */
export function streamListeners(): Record<'TLS' | 'WebSocket' | 'WSS', GateRigOptions> {
  const authority = new TestAuthority('root');
  const material = materialOf(authority.issue('server', '/CN=localhost'), { ca: authority.pair('ca').cert });
  return { TLS: { material }, WebSocket: { material: null, hasWebSocket: true }, WSS: { material, hasWebSocket: true } };
}

/** Returns the first record of a TLS client. */
export function clientHello(): Promise<Buffer> {
  return new Promise((resolve) => {
    const socket = new Duplex({ read: (): void => {}, write: (bytes: Buffer): void => resolve(Buffer.from(bytes)) });
    connect({ socket, ca: [] });
  });
}

/** A client that hands its encrypted bytes to the test, which may cut or damage them before it writes them to `tcp`. */
export class WireClient {
  readonly tcp: Socket;
  connection: ConnectionId = -1;
  /** Whether the broker has accepted compression, which the client offers to a listener that has it. */
  isCompressed = false;
  readonly #hasWebSocket: boolean;
  readonly #tls: TLSSocket | null = null;
  #received: Buffer[] = [];
  #captured: Buffer[] | null = null;

  /** @param early is sent in one piece with the request for a WebSocket. */
  static async open(rig: GateRig, maxVersion: SecureVersion = 'TLSv1.3', early: Buffer = Buffer.alloc(0)): Promise<WireClient> {
    const before = rig.opened.length;
    const client = new WireClient(await rig.connect(), rig.options, maxVersion);
    let isSecure = client.#tls === null;
    client.#tls?.once('secureConnect', () => {
      isSecure = true;
    });
    if (client.#hasWebSocket) {
      (client.#tls ?? client.tcp).write(Buffer.concat([rig.options.compression === undefined ? UPGRADE_REQUEST : DEFLATE_REQUEST, early]));
      await eventually('the response has arrived', () => client.received.includes('\r\n\r\n'));
      assert.match(client.received.toString('latin1'), /^HTTP\/1.1 101 /);
      client.isCompressed = client.received.includes('Sec-WebSocket-Extensions: permessage-deflate');
      client.#received = [client.received.subarray(client.received.indexOf('\r\n\r\n') + 4)];
    }
    await eventually('the connection is open', () => isSecure && rig.opened.length > before);
    client.connection = rig.opened[before].connection;
    return client;
  }

  private constructor(tcp: Socket, { material, hasWebSocket = false }: GateRigOptions, maxVersion: SecureVersion) {
    this.tcp = tcp;
    this.#hasWebSocket = hasWebSocket;
    if (material !== null) {
      const write = (bytes: Buffer, _encoding: string, done: () => void): void => {
        if (this.#captured === null) tcp.write(bytes);
        else this.#captured.push(Buffer.from(bytes));
        done();
      };
      const socket = new Duplex({ read: (): void => {}, write });
      tcp.on('data', (bytes) => socket.push(bytes));
      this.#tls = connect({ socket, ca: material.ca, maxVersion }).on('error', () => {});
    }
    (this.#tls ?? tcp).on('data', (bytes: Buffer) => this.#received.push(bytes));
  }

  /** The decrypted bytes from the broker, with their WebSocket frames. */
  get received(): Buffer {
    return Buffer.concat(this.#received);
  }

  /** Returns the TLS records for the bytes, or the bytes themselves on a listener without TLS. */
  async encrypt(bytes: Buffer): Promise<Buffer> {
    const tls = this.#tls;
    if (tls === null || bytes.length === 0) return bytes;
    const captured: Buffer[] = [];
    this.#captured = captured;
    await new Promise((resolve) => tls.write(bytes, resolve));
    return Buffer.concat(captured);
  }

  /** Returns the bytes on the wire for this payload. */
  encode(payload: Buffer): Promise<Buffer> {
    return this.encrypt(this.#hasWebSocket ? clientFrame(FRAME.binary, payload) : payload);
  }
}
