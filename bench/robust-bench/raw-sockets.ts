import { getSystemErrorName } from 'node:util';
import { type Carried, type CarrierEnd, NOBODY } from '../../src/transport/carried-connections.js';
import {
  type ConnectionId,
  type ConnectionOptions,
  EVENT,
  FRAMING,
  type PeerFacts,
  ROW_CONNECTION,
  ROW_INTS,
  ROW_KIND,
  ROW_LENGTH,
  ROW_NUMBER,
  ROW_OFFSET,
  type Transport,
} from '../../src/transport/ports.js';
import type { Endpoint } from './load-plan.js';
import type { ClientCarrier } from './websocket-carrier.js';

/** How long a socket that was told to end may take to send the rest. */
const LINGER_MS = 1_000;

/**
 * The TCP sockets below the WebSockets of one thread, on a transport of their own that reads and writes many sockets in one turn.
 * With node:net, each message would pass through a stream in both directions, and the generator would be slower than the broker.
 */
export class RawSockets {
  readonly #transport: Transport;
  readonly #options: ConnectionOptions;
  /** Indexed by ConnectionId. */
  readonly #sockets: (RawSocket | undefined)[] = [];
  #isSubmitDue = false;
  #isClosed = false;

  constructor(transport: Transport, options: ConnectionOptions) {
    this.#transport = transport;
    this.#options = { ...options, framing: FRAMING.raw };
    transport.start((rowCount) => this.#onTurn(rowCount));
  }

  /** @param onConnected gets null, or the name of the error. @returns null if no connection number or descriptor is left. */
  open({ host, port }: Endpoint, localAddress: string, onConnected: (failure: string | null) => void): ClientCarrier | null {
    const connection = this.#transport.connect(host, port, localAddress, this.#options);
    if (connection < 0) return null;
    const socket = new RawSocket(connection, this.#commands, onConnected);
    this.#sockets[connection] = socket;
    return socket;
  }

  close(): void {
    this.#isClosed = true;
    this.#transport.close();
  }

  /** The sockets append their commands outside a turn of this transport. One submit then follows for all of them. */
  readonly #commands = (): Transport['commands'] => {
    if (!this.#isSubmitDue) queueMicrotask(this.#submit);
    this.#isSubmitDue = true;
    return this.#transport.commands;
  };

  readonly #submit = (): void => {
    this.#isSubmitDue = false;
    if (!this.#isClosed) this.#transport.submit();
  };

  #onTurn(rowCount: number): void {
    const { rows, arena, commands } = this.#transport;
    for (let at = 0; at < rowCount * ROW_INTS; at += ROW_INTS) {
      const connection = rows[at + ROW_CONNECTION];
      const socket = this.#sockets[connection];
      if (socket === undefined) continue;
      switch (rows[at + ROW_KIND]) {
        case EVENT.frame:
          socket.carried?.onBytes(arena.subarray(rows[at + ROW_OFFSET], rows[at + ROW_OFFSET] + rows[at + ROW_LENGTH]));
          break;
        case EVENT.connected:
          socket.onConnected(rows[at + ROW_NUMBER] === 0 ? null : getSystemErrorName(-Math.abs(rows[at + ROW_NUMBER])));
          break;
        case EVENT.congested:
          socket.isCongested = true;
          break;
        case EVENT.relieved:
          socket.isCongested = false;
          socket.carried?.onDrain();
          break;
        case EVENT.closed:
          this.#sockets[connection] = undefined;
          socket.isOpen = false;
          socket.carried?.onGone(rows[at + ROW_NUMBER]);
          commands.release(connection);
          break;
      }
    }
  }
}

class RawSocket implements ClientCarrier {
  readonly canPause = true;
  readonly onConnected: (failure: string | null) => void;
  carried: Carried | null = null;
  isCongested = false;
  /** Once this is false, the connection's number may belong to another socket. */
  isOpen = true;
  readonly #connection: ConnectionId;
  readonly #commands: () => Transport['commands'];

  constructor(connection: ConnectionId, commands: () => Transport['commands'], onConnected: (failure: string | null) => void) {
    this.#connection = connection;
    this.#commands = commands;
    this.onConnected = onConnected;
  }

  start(carried: Carried): void {
    this.carried = carried;
  }

  send(bytes: Uint8Array): void {
    if (this.isOpen) this.#commands().sendCopy(this.#connection, bytes);
  }

  /** Output counts as taken until the socket is congested, which saves a call into the transport for each message. */
  buffered(): number {
    return this.isCongested ? Number.POSITIVE_INFINITY : 0;
  }

  pause(): void {
    if (this.isOpen) this.#commands().pauseReading(this.#connection);
  }

  resume(): void {
    if (this.isOpen) this.#commands().resumeReading(this.#connection);
  }

  end(why: CarrierEnd): void {
    if (this.isOpen) this.#commands().close(this.#connection, why === 'normal' ? LINGER_MS : 0);
    this.isOpen = false;
  }

  peer(): PeerFacts {
    return NOBODY;
  }
}
