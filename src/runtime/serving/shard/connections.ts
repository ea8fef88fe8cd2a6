import { assert } from '../../../base/assert.js';
import type { ProtocolEngine } from '../../../protocols/ports.js';
import { type ConnectionId, ROW_CONNECTION, ROW_INTS } from '../../../transport/ports.js';

/** The owner of a connection that no protocol has. */
const NOBODY = 255;

/**
 * Which protocol each connection of a shard belongs to, and the way of event rows to it. What a peer does wrong is caught inside
 * the engine, where the row and its connection are at hand; an error that comes out of `onRows` is our bug and ends the shard.
 */
export class Connections {
  readonly #engines: readonly ProtocolEngine[];
  /** Whoever came so far belongs to the first engine. */
  #isOfOne = true;
  /** Index into `engines` by ConnectionId. */
  #owners: Uint8Array = new Uint8Array(1024).fill(NOBODY);

  constructor(engines: readonly ProtocolEngine[]) {
    assert(engines.length > 0 && engines.length < NOBODY, 'a shard serves a few protocols');
    this.#engines = engines;
  }

  get count(): number {
    let sum = 0;
    for (const engine of this.#engines) sum += engine.connectionCount;
    return sum;
  }

  /** Every 100 ms. */
  onTick(): void {
    for (const engine of this.#engines) engine.onTick();
  }

  /** The server goes away. */
  beginDrain(): void {
    for (const engine of this.#engines) engine.beginDrain();
  }

  /** See `ProtocolEngine.sendAway`. */
  sendAway(connection: ConnectionId, willDelaySeconds: number): void {
    this.#engines[this.#owners[connection]]?.sendAway(connection, willDelaySeconds);
  }

  /** Gives a new connection to its protocol. */
  open(connection: ConnectionId, engine: ProtocolEngine, listenerTag: number): void {
    this.assign(connection, engine);
    engine.onOpen(connection, listenerTag);
  }

  /** The engine gets the rows of the connection from now on. */
  assign(connection: ConnectionId, engine: ProtocolEngine): void {
    const owner = this.#engines.indexOf(engine);
    assert(owner >= 0, 'the engine belongs to this shard');
    if (connection >= this.#owners.length) this.#grow(connection + 1);
    this.#owners[connection] = owner;
    if (owner !== 0) this.#isOfOne = false;
  }

  /** Hands rows out: consecutive rows of one engine in one call. */
  dispatch(rows: Int32Array, rowCount: number): void {
    if (rowCount === 0) return;
    const engines = this.#engines;
    if (this.#isOfOne) {
      engines[0].onRows(0, rowCount);
      return;
    }
    const owners = this.#owners;
    let from = 0;
    let owner = owners[rows[ROW_CONNECTION]];
    for (let row = 1; row < rowCount; row += 1) {
      const next = owners[rows[row * ROW_INTS + ROW_CONNECTION]];
      if (next === owner) continue;
      if (owner !== NOBODY) engines[owner].onRows(from, row);
      from = row;
      owner = next;
    }
    if (owner !== NOBODY) engines[owner].onRows(from, rowCount);
  }

  #grow(least: number): void {
    let size = this.#owners.length;
    while (size < least) size *= 2;
    const owners = new Uint8Array(size).fill(NOBODY);
    owners.set(this.#owners);
    this.#owners = owners;
  }
}
