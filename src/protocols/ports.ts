import type { ConnectionId, ConnectionOptions } from '../transport/ports.js';

/*
  The wire of one protocol on one shard, as the runtime sees it. The runtime owns transport, rings and timers and calls the engine; the engine owns
  connections. What the broker asks of a protocol stands in broker/topics/clients/protocol.ts. All calls come on the shard's thread, within a turn.
*/
export interface ProtocolEngine {
  readonly name: string;
  /** How the transport treats a new connection of this protocol. */
  readonly connectionOptions: ConnectionOptions;
  /** Replaces `connectionOptions` in a protocol whose listeners differ. */
  optionsOf?(listenerTag: number): ConnectionOptions;
  /** A connection was adopted (TCP) or opened (WebSocket). Whose it is and by which listener it came is asked for later: `OriginOf`. */
  onOpen(connection: ConnectionId, listenerTag: number): void;
  /** Set by the runtime: the number of a connection was given back. */
  onReleased: (connection: ConnectionId) => void;
  /** Rows `from` to `to - 1` of `transport.rows`, all of connections of this engine. */
  onRows(from: number, to: number): void;
  /** Every 100 ms. */
  onTick(): void;
  /** Tells every client that the server goes away (MQTT 5: DISCONNECT 0x8B) and closes. Idempotent. */
  beginDrain(): void;
  /**
   * Closes one connection because the node is being evacuated, and tells the client to use another server if the protocol can. The
   * connection may be closing already.
   * @param willDelaySeconds the least time for the client to return before it is announced as lost.
   */
  sendAway(connection: ConnectionId, willDelaySeconds: number): void;
  readonly connectionCount: number;
}
