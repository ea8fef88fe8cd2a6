import { NodeTransport, type NodeTransportOptions } from '../../../../src/transport/node/node-transport.js';
import { CLOSE, type ConnectionId, type ConnectionOptions, type OnAccepted, type PeerAddress } from '../../../../src/transport/ports.js';
import { crc32c } from '../../../../src/wire/crc32c.js';
import { type Actor, Channel } from '../scheduler.js';

/** The longest frame of a simulated client. The product's limit would make every shard reserve 100 MiB. */
export const FRAME_BYTES_MAX: number = 2 ** 20 + 1024;

/** A client's end of a connection. */
export interface Endpoint {
  readonly client: Actor;
  /** The usual delay in each direction. */
  readonly latencyMs: number;
  onBytes(bytes: Buffer): void;
  /** The broker closed or refused the connection, or its thread ended. */
  onClose(): void;
}

export interface Link {
  send(bytes: Uint8Array): void;
  /** What was sent still arrives. The endpoint hears nothing more. */
  close(): void;
}

/** The product's transport for node:net, with virtual connections in place of sockets. */
export class SimulatedTransport extends NodeTransport {
  readonly #thread: Actor;
  readonly #listeners = new Map<number, OnAccepted>();
  readonly #wires = new Set<Wire>();
  /** The connection that a listener is being offered. */
  #arriving: Wire | null = null;

  constructor(options: NodeTransportOptions, thread: Actor) {
    super({ ...options, frameBytesMax: FRAME_BYTES_MAX }, thread.scheduler, thread, thread.random);
    this.#thread = thread;
  }

  /** A client connects to the listener with this tag. */
  dial(tag: number, endpoint: Endpoint): Link {
    const wire = new Wire(this, this.#thread, endpoint, () => this.#wires.delete(wire));
    this.#wires.add(wire);
    wire.toBroker.send(() => {
      this.#arriving = wire;
      this.#listeners.get(tag)?.(tag, Int32Array.of(0), 1);
      this.#arriving = null;
    });
    return wire;
  }

  /** The kernel closes the sockets of a thread that has ended. */
  abandon(): void {
    for (const wire of this.#wires) wire.end();
  }

  override acceptFrom(_descriptor: number, tag: number, onAccepted: OnAccepted): void {
    this.#listeners.set(tag, onAccepted);
  }

  override adopt(_descriptor: number, options: ConnectionOptions): ConnectionId {
    return this.#arriving?.open({ ...options, frameBytesMax: Math.min(options.frameBytesMax, FRAME_BYTES_MAX) }) ?? -1;
  }

  override peerOf(): PeerAddress {
    return { address: '127.0.0.1', port: 0 };
  }

  override refuse(): void {
    this.#arriving?.end();
  }
}

/** One TCP connection: bytes arrive late, but whole and in order. */
class Wire implements Link {
  readonly toBroker: Channel;
  readonly #toClient: Channel;
  readonly #transport: SimulatedTransport;
  readonly #thread: Actor;
  readonly #endpoint: Endpoint;
  readonly #onEnd: () => void;
  /** -1 before the broker has accepted the connection and after it has ended there. */
  #connection: ConnectionId = -1;
  #isClosedByClient = false;

  constructor(transport: SimulatedTransport, thread: Actor, endpoint: Endpoint, onEnd: () => void) {
    this.#transport = transport;
    this.#thread = thread;
    this.#endpoint = endpoint;
    this.#onEnd = onEnd;
    this.toBroker = new Channel(endpoint.client.name, thread, endpoint.latencyMs);
    this.#toClient = new Channel(thread.name, endpoint.client, endpoint.latencyMs);
  }

  open(options: ConnectionOptions): ConnectionId {
    this.#connection = this.#transport.openVirtual(options, {
      onOutput: (_connection, bytes) => this.#onOutput(Buffer.from(bytes)),
      onReadable: () => {},
      onClose: () => this.end(),
    });
    return this.#connection;
  }

  send(bytes: Uint8Array): void {
    this.toBroker.send(() => {
      if (this.#connection >= 0) this.#transport.pushVirtual(this.#connection, bytes);
    });
  }

  close(): void {
    this.#isClosedByClient = true;
    this.toBroker.send(() => {
      if (this.#connection >= 0) this.#transport.closeVirtual(this.#connection, CLOSE.byPeer);
      this.end();
    });
  }

  /** The connection ends on the broker's side. */
  end(): void {
    this.#connection = -1;
    this.#onEnd();
    this.#toClient.send(() => {
      if (!this.#isClosedByClient) this.#endpoint.onClose();
      this.#isClosedByClient = true;
    });
  }

  #onOutput(bytes: Buffer): void {
    this.#thread.scheduler.queue.note(crc32c(bytes, 0, bytes.length));
    this.#thread.soon(() => {
      if (this.#connection >= 0) this.#transport.acknowledgeOutput(this.#connection, bytes.length);
    });
    this.#toClient.send(() => {
      if (!this.#isClosedByClient) this.#endpoint.onBytes(bytes);
    });
  }
}
