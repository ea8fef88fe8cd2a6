import type { Login } from '../../broker/admission/ports.js';
import type { Connection } from '../../broker/host/ports.js';
import type { PeerAddress } from '../../transport/ports.js';
import type { AmqpLogin } from './access/ports.js';
import type { Refusal } from './message/refusal.js';
import type { Client, Model } from './model/ports.js';

/* The engine owns the sockets, reads the protocol header, and gives each connection to the wire of its version of AMQP. */

/** The current settings. */
export interface AmqpSettings {
  readonly channelMax: number;
  readonly frameMax: number;
  readonly heartbeatSeconds: number;
  readonly handshakeMs: number;
  readonly messageBytesMax: number;
  /** Clients choose features by these two. */
  readonly product: string;
  readonly version: string;
  /** `RobustMQ` and its version. */
  readonly platform: string;
  readonly clusterName: string;
  readonly nodeName: string;
}

/** One connection, as its wire sees it. */
export interface Socket {
  readonly settings: AmqpSettings;
  readonly model: Omit<Model, 'connect'>;
  /** Makes the model's client for this socket. */
  readonly connect: Model['connect'];
  readonly login: AmqpLogin;
  /** Monotonic milliseconds. */
  readonly nowMs: number;
  /** Milliseconds since the epoch. */
  readonly epochMs: number;
  /** When the last byte came. It is `nowMs` while the broker does not read, so that a pause is not taken for a missed heartbeat. */
  readonly receivedAtMs: number;
  readonly sentAtMs: number;
  /** The client does not read fast enough. The wire grants no credit meanwhile. The engine also holds input back if that lasts. */
  readonly isCongested: boolean;
  /** Why publishers are blocked, such as `low on disk`. Null: they are not. */
  readonly alarm: string | null;
  /** Copies the bytes. It does nothing once the socket is closing. */
  send(bytes: Uint8Array): void;
  /** `onInput` is not called until every `hold` has had its `release`. The input that was left is then offered again, in a later turn. */
  hold(): void;
  release(): void;
  /** Runs the work in a later turn, and flushes the model after it. */
  later(work: () => void): void;
  /** Counts bytes that the wire keeps beyond the turn, such as an incomplete body. @returns false if the shard has no room for them. */
  reserve(bytes: number): boolean;
  unreserve(bytes: number): void;
  /** The handshake is complete. Until then the connection has `handshakeMs` and may buffer 16 KiB. @param software the client library. */
  opened(software: string): void;
  /** `onTimer` is called once, at this time or up to 100 ms later. It replaces the previous time. */
  wakeAt(atMs: number): void;
  /** Closes when the output is written. @param reason is logged, unless it is empty. */
  close(reason: string): void;
}

/** One version of AMQP on one connection. Every call comes within a turn, and the engine calls `model.flush` afterwards. */
export interface Wire {
  /**
   * Takes whole frames, and stops early when it holds the socket. It must refuse a frame that is too long as soon as it has the length.
   * The bytes stay valid to the end of the turn. @returns the position of the first byte that it has not taken.
   */
  onInput(bytes: Buffer, from: number, to: number): number;
  onTimer(): void;
  /** `isCongested` or `alarm` has changed. */
  onFlowChanged(): void;
  /** Tells the client why the broker ends the connection, and closes it. */
  end(why: Refusal): void;
  /** The socket is closed. It is the last call. */
  onClosed(): void;
}

/** Called when the protocol header has been taken. The wire sends its own header or first frame. */
export type OpenWire = (socket: Socket, header: Uint8Array) => Wire;

/** A connection, as operators see it. */
export interface OpenSocket {
  readonly connection: Connection;
  /** The client that `Socket.connect` returned. Null during the handshake. */
  readonly client: Client | null;
  readonly peer: PeerAddress;
  /** Milliseconds since the epoch. */
  readonly connectedAtMs: number;
  /** Tells the client why, and closes. A text is sent as CONNECTION_FORCED. */
  end(reason: string | Refusal): void;
}

/** What the runtime gives to the engine. */
export interface WireParts {
  readonly model: Model;
  readonly wires: { readonly classic: OpenWire; readonly standard: OpenWire };
  settings(): AmqpSettings;
  openLogin(connection: Connection, login: Login): AmqpLogin;
  /** Why AMQP is not served now although other protocols are, or null. */
  whyUnavailable(): string | null;
  /** Every 100 ms, within a turn. */
  onTick(): void;
}
