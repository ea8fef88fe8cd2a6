import { isIP, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import { assert } from '../../src/base/assert.js';
import { type Carried, CarriedConnections, NOBODY } from '../../src/transport/carried-connections.js';
import type { ConnectionId, ConnectionOptions, Transport } from '../../src/transport/ports.js';
import { StreamCarrier } from '../../src/transport/stream-carrier.js';
import type { CarrierChoice, Endpoint } from './load-plan.js';
import { RawSockets } from './raw-sockets.js';
import { type ClientCarrier, WebSocketCarrier } from './websocket-carrier.js';

/** How long a socket that was told to end may take. */
const END_MS_MAX = 1_000;
const READ_BYTES = 64 * 1024;

export interface CarriedClientEvents {
  /** MQTT may begin. Comes outside a turn of the transport. */
  onReady(connection: ConnectionId): void;
  /** It did not get so far; a `closed` row follows. */
  onUnreachable(connection: ConnectionId, reason: string): void;
}

/**
 * Clients whose bytes TLS or WebSocket carry: virtual connections of the load thread's transport, so that frames are built, cut and
 * counted as those of plain TCP are. What a turn has for one connection is one `write` of its socket.
 */
export class CarriedClients {
  readonly #connections: CarriedConnections;
  readonly #events: CarriedClientEvents;
  readonly #options: ConnectionOptions;
  readonly #openTransport: () => Transport;
  /** All TLS sockets of the thread read into this buffer, which saves an allocation and a stream event for each read. */
  readonly #readBuffer = new Uint8Array(READ_BYTES);
  #opened: ConnectionId = -1; // What `attach` opened last.
  #secureContext: SecureContext | null = null;
  #rawSockets: RawSockets | null = null;

  /** @param openTransport opens a second transport, for the sockets of WebSockets without TLS. */
  constructor(transport: Transport, openTransport: () => Transport, options: ConnectionOptions, events: CarriedClientEvents) {
    this.#events = events;
    this.#options = options;
    this.#openTransport = openTransport;
    this.#connections = new CarriedConnections(transport, options, (connection) => {
      this.#opened = connection;
    });
  }

  /** @returns -1 if there is no number left. */
  open(endpoint: Endpoint, choice: CarrierChoice, localAddress: string): ConnectionId {
    let connection: ConnectionId = -1;
    const onReady = (): void => this.#events.onReady(connection);
    const onUnreachable = (reason: string): void => this.#events.onUnreachable(connection, reason);
    const onConnected = (failure: string | null): void => {
      if (connection < 0) return;
      if (failure !== null) onUnreachable(failure);
      else if (webSocket === null) onReady();
      else webSocket.upgrade(onReady, onUnreachable);
    };
    const socket =
      choice.scheme === 'ws'
        ? this.#dialTcp(endpoint, localAddress, onConnected)
        : this.#dialTls(endpoint, choice, localAddress, onConnected);
    if (socket === null) return -1;
    const webSocket = choice.scheme === 'mqtts' ? null : new WebSocketCarrier(socket, `${choice.hostName}:${endpoint.port}`, choice.path);
    const carrier = webSocket ?? socket;
    const carried = this.#connections.attach(carrier);
    if (carried === null) return -1; // `attach` has ended the carrier.
    connection = this.#opened;
    assert(connection >= 0, 'attach tells which connection it opened');
    carrier.start(carried);
    return connection;
  }

  close(): void {
    this.#rawSockets?.close();
  }

  #dialTcp(endpoint: Endpoint, localAddress: string, onConnected: (failure: string | null) => void): ClientCarrier | null {
    this.#rawSockets ??= new RawSockets(this.#openTransport(), this.#options);
    return this.#rawSockets.open(endpoint, localAddress, onConnected);
  }

  #dialTls(
    { host, port }: Endpoint,
    choice: CarrierChoice,
    localAddress: string,
    onConnected: (failure: string | null) => void,
  ): ClientCarrier {
    const local = localAddress === '' ? {} : { localAddress };
    this.#secureContext ??= createSecureContext(choice.ca === null ? {} : { ca: choice.ca });
    const serverName = isIP(choice.hostName) === 0 ? { servername: choice.hostName } : {}; // RFC 6066 §3: not for addresses.
    const buffer = this.#readBuffer;
    const callback = (length: number): boolean => {
      carrier.carried?.onBytes(buffer.subarray(0, length));
      return true;
    };
    const options = {
      host,
      port,
      secureContext: this.#secureContext,
      rejectUnauthorized: !choice.isInsecure,
      onread: { buffer, callback },
    };
    const socket = connectTls({ ...options, ...serverName, ...local }).setNoDelay(true);
    const carrier = new TlsCarrier(socket, () => NOBODY, destroyLater);
    // This listener comes before the carrier's own, so that the reason is told before the end.
    socket.on('error', (error) => onConnected('code' in error ? `${error.code}` : error.message));
    socket.once('secureConnect', () => onConnected(null));
    return carrier;
  }
}

/** A socket with `onread` has no `data` events, so its callback must know who takes the bytes. */
class TlsCarrier extends StreamCarrier {
  carried: Carried | null = null;

  override start(carried: Carried): void {
    this.carried = carried;
    super.start(carried);
  }
}

function destroyLater(socket: Socket): void {
  const timer = setTimeout(() => socket.destroy(), END_MS_MAX);
  socket.once('close', () => clearTimeout(timer));
}
