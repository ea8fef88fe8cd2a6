import type { Origin } from '../../../auth/ports.js';
import type { Clock } from '../../../base/clock.js';
import type { FrontKind, FrontRequests } from '../../../broker/core/peers/ports.js';
import type { ConnectionMoves } from '../../../protocols/mqtt/context.js';
import type { NativeTransport } from '../../../transport/native/native-transport.js';
import type { ConnectionId } from '../../../transport/ports.js';
import type { PlaceCells } from '../../core/threads/place-cells.js';

/** A shard that has not taken a connection by then may have died or hang, so the sender serves it. */
const TAKE_BACK_MS = 1000;

/** The origin goes with it, because a socket that is reset meanwhile no longer tells its address, by which bans are checked. */
export type MovedConnection = readonly [token: number, tag: number, origin: Origin];

const TAKE_CONNECTION: FrontKind<MovedConnection, never> = { name: 'take-connection' };

/** The listeners of the shard. */
export interface MovingListeners {
  /** @returns null if the connection cannot go on in another shard. */
  describe(connection: ConnectionId): readonly [tag: number, origin: Origin] | null;
  /** Opens the connection, unless another shard has taken it. Beyond a limit it is closed. @param onAttached is called before the protocol hears of it. */
  attach(moved: MovedConnection, onAttached: (connection: ConnectionId) => void): void;
}

export interface MovesParts {
  readonly transport: Pick<NativeTransport, 'detach'>;
  readonly places: Pick<PlaceCells, 'otherShardOf'>;
  readonly fronts: Pick<FrontRequests, 'askFront' | 'serveFront'>;
  readonly listeners: MovingListeners;
  readonly clock: Clock;
}

/**
 * Sends a new connection to the shard that has its client's session in memory. Moving the session instead would cost every shard a change
 * of routes for each subscription. The connection moves before its login, so it is as if the main thread had given it to that shard.
 */
export class ShardConnectionMoves implements ConnectionMoves {
  readonly #parts: MovesParts;
  /** Oldest first. Most of them have been taken. */
  readonly #sent: { readonly moved: MovedConnection; readonly dueMs: number }[] = [];
  readonly #arrived = new Set<ConnectionId>();
  readonly #onAttached = (connection: ConnectionId): void => void this.#arrived.add(connection);

  constructor(parts: MovesParts) {
    this.#parts = parts;
    parts.fronts.serveFront(TAKE_CONNECTION, (moved) => parts.listeners.attach(moved, this.#onAttached));
  }

  hasMoved(connection: ConnectionId): boolean {
    return this.#arrived.has(connection);
  }

  maybeMove(connection: ConnectionId, key: string, frameOffset: number, frameLength: number): boolean {
    const { transport, places, fronts, listeners, clock } = this.#parts;
    const shard = this.hasMoved(connection) ? -1 : places.otherShardOf(key);
    const described = shard < 0 ? null : listeners.describe(connection);
    const token = described === null ? 0 : transport.detach(connection, frameOffset, frameLength);
    if (described === null || token === 0) return false;
    const moved: MovedConnection = [token, ...described];
    this.#sent.push({ moved, dueMs: clock.monotonicMs() + TAKE_BACK_MS });
    fronts.askFront(TAKE_CONNECTION, shard, moved);
    return true;
  }

  /** The connection's number is given back. */
  onReleased(connection: ConnectionId): void {
    this.#arrived.delete(connection);
  }

  /** Called at each tick. @returns whether it may have opened a connection. */
  takeBackDue(): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    const waiting = this.#sent.findIndex(({ dueMs }) => dueMs > nowMs);
    const due = this.#sent.splice(0, waiting < 0 ? this.#sent.length : waiting);
    for (const { moved } of due) this.#parts.listeners.attach(moved, this.#onAttached);
    return due.length > 0;
  }
}
