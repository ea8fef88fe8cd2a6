import { assert } from '../../../base/assert.js';
import { DOORBELL_CELLS } from '../../../ring/doorbell.js';

/*
  A few numbers that every thread of the node can see, 32 bits each. One block per shard, then one of the node:

    shard:  +0 doorbell, and from +1 a bit for each peer that has sent a record (a line pair of their own)
            +32 heartbeat   +33 connections   +34 adopted   +35 must close
            +36 sheds for memory   +37 seconds in which its memory budgets were short
    node:   +0 log level   +1 the process ends   +2 the shard, plus 1, that reads an oversize frame   +3 holds accepted sockets
            +4 the correction of the wall clock in seconds   +5 the number of the evacuation, or 0   +6 its will delay in seconds
            +7 its permits   +32 send stamps (a line pair of its own)

  heartbeat, connections and must close are written by the shard, and read by main.
  adopted counts, modulo 2^32, the descriptors the shard took from main: what main dealt less this is still on its way.
*/
const BLOCK_CELLS = DOORBELL_CELLS * 2;
const SENDERS = 1;
const HEARTBEAT = DOORBELL_CELLS;
const CONNECTIONS = DOORBELL_CELLS + 1;
const ADOPTED = DOORBELL_CELLS + 2;
const MUST_CLOSE = DOORBELL_CELLS + 3;
const SHEDS_FOR_MEMORY = DOORBELL_CELLS + 4;
const MEMORY_SHORTAGES = DOORBELL_CELLS + 5;
const LOG_LEVEL = 0;
const PROCESS_ENDS = 1;
const OVERSIZE_READER = 2;
const HOLDS_ACCEPTED = 3;
const CLOCK_CORRECTION = 4;
const EVACUATION = 5;
const EVACUATION_WILL_DELAY = 6;
const EVACUATION_PERMITS = 7;
const SEND_STAMPS = DOORBELL_CELLS;

export class ThreadCells {
  readonly memory: SharedArrayBuffer;
  readonly cells: Int32Array;
  readonly #shardCount: number;

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory;
    this.cells = new Int32Array(memory);
    this.#shardCount = this.cells.length / BLOCK_CELLS - 1;
    assert(Number.isInteger(this.#shardCount) && this.#shardCount > 0, 'the memory holds whole blocks');
  }

  static create(shardCount: number): ThreadCells {
    return new ThreadCells(new SharedArrayBuffer((shardCount + 1) * BLOCK_CELLS * 4));
  }

  get shardCount(): number {
    return this.#shardCount;
  }

  doorbellOf(shard: number): number {
    return this.#block(shard);
  }

  /** Call it after each record that `from` has published in its ring to `to`. */
  noteSender(from: number, to: number): void {
    Atomics.or(this.cells, to * BLOCK_CELLS + SENDERS + (from >> 5), 1 << from);
  }

  /** The bits of the peers from `32 * word` on that have published a record since `takeSenders`. */
  sendersOf(shard: number, word: number): number {
    return Atomics.load(this.cells, shard * BLOCK_CELLS + SENDERS + word);
  }

  takeSenders(shard: number, word: number): number {
    return this.sendersOf(shard, word) === 0 ? 0 : Atomics.exchange(this.cells, shard * BLOCK_CELLS + SENDERS + word, 0);
  }

  /** While this is true, the shards let accepted sockets wait. */
  set holdsAccepted(holds: boolean) {
    Atomics.store(this.cells, this.#node() + HOLDS_ACCEPTED, Number(holds));
  }

  get holdsAccepted(): boolean {
    return Atomics.load(this.cells, this.#node() + HOLDS_ACCEPTED) === 1;
  }

  /** @param number differs from that of the evacuation before; 0 ends it. */
  setEvacuation(number: number): void {
    Atomics.store(this.cells, this.#node() + EVACUATION, number);
  }

  /** The number of the running evacuation, or 0 if the node takes clients. */
  get evacuation(): number {
    return Atomics.load(this.cells, this.#node() + EVACUATION);
  }

  setEvacuationWillDelay(seconds: number): void {
    Atomics.store(this.cells, this.#node() + EVACUATION_WILL_DELAY, seconds);
  }

  get evacuationWillDelaySeconds(): number {
    return Atomics.load(this.cells, this.#node() + EVACUATION_WILL_DELAY);
  }

  /** Replaces the permits that are left. */
  setEvacuationPermits(count: number): void {
    Atomics.store(this.cells, this.#node() + EVACUATION_PERMITS, count);
  }

  /** Whether the caller may close one connection. */
  takeEvacuationPermit(): boolean {
    return Atomics.sub(this.cells, this.#node() + EVACUATION_PERMITS, 1) > 0;
  }

  /** A number above all that were taken before, modulo 2^32. */
  takeSendStamp(): number {
    return Atomics.add(this.cells, this.#shardCount * BLOCK_CELLS + SEND_STAMPS, 1);
  }

  beat(shard: number): void {
    Atomics.add(this.cells, this.#block(shard) + HEARTBEAT, 1);
  }

  heartbeatOf(shard: number): number {
    return Atomics.load(this.cells, this.#block(shard) + HEARTBEAT);
  }

  setConnections(shard: number, count: number): void {
    Atomics.store(this.cells, this.#block(shard) + CONNECTIONS, count);
  }

  /** Connections of all shards. */
  get connections(): number {
    let sum = 0;
    for (let shard = 0; shard < this.shardCount; shard += 1) sum += this.connectionsOf(shard);
    return sum;
  }

  connectionsOf(shard: number): number {
    return Atomics.load(this.cells, this.#block(shard) + CONNECTIONS);
  }

  setShedsForMemory(shard: number, isSo: boolean): void {
    Atomics.store(this.cells, this.#block(shard) + SHEDS_FOR_MEMORY, Number(isSo));
  }

  shedsForMemory(shard: number): boolean {
    return Atomics.load(this.cells, this.#block(shard) + SHEDS_FOR_MEMORY) === 1;
  }

  noteMemoryShortage(shard: number): void {
    Atomics.add(this.cells, this.#block(shard) + MEMORY_SHORTAGES, 1);
  }

  memoryShortagesOf(shard: number): number {
    return Atomics.load(this.cells, this.#block(shard) + MEMORY_SHORTAGES);
  }

  addAdopted(shard: number, count: number): void {
    Atomics.add(this.cells, this.#block(shard) + ADOPTED, count);
  }

  adoptedOf(shard: number): number {
    return Atomics.load(this.cells, this.#block(shard) + ADOPTED);
  }

  /**
   * The thread of a shard is about to open what it must close before it ends: main waits for it.
   * @returns false if the process is ending; then it must not open. Either the shard sees that, or main sees the shard: Atomics
   * are in one total order.
   */
  beginMustClose(shard: number): boolean {
    Atomics.store(this.cells, this.#block(shard) + MUST_CLOSE, 1);
    if (Atomics.load(this.cells, this.#node() + PROCESS_ENDS) === 0) return true;
    this.endMustClose(shard);
    return false;
  }

  /** The shard has closed it, or its thread is gone. */
  endMustClose(shard: number): void {
    const cell = this.#block(shard) + MUST_CLOSE;
    Atomics.store(this.cells, cell, 0);
    Atomics.notify(this.cells, cell);
  }

  beginProcessEnd(): void {
    Atomics.store(this.cells, this.#node() + PROCESS_ENDS, 1);
  }

  /** Stops this thread until the shard has closed what it must. @returns false if the time was over first. */
  waitForClose(shard: number, timeoutMs: number): boolean {
    return Atomics.wait(this.cells, this.#block(shard) + MUST_CLOSE, 1, timeoutMs) !== 'timed-out';
  }

  /** A new thread takes the block of a dead one. */
  clearShard(shard: number): void {
    Atomics.store(this.cells, this.#block(shard) + CONNECTIONS, 0);
    Atomics.store(this.cells, this.#block(shard) + ADOPTED, 0);
    this.unlockOversize(shard);
  }

  /** Only one shard at a time reads a frame that is longer than its input budget. @returns whether this shard may. */
  tryLockOversize(shard: number): boolean {
    return Atomics.compareExchange(this.cells, this.#node() + OVERSIZE_READER, 0, shard + 1) === 0;
  }

  unlockOversize(shard: number): void {
    Atomics.compareExchange(this.cells, this.#node() + OVERSIZE_READER, shard + 1, 0);
  }

  /** Index into LOG_LEVELS of the lowest level that is written. */
  set logLevel(index: number) {
    Atomics.store(this.cells, this.#node() + LOG_LEVEL, index);
  }

  get logLevel(): number {
    return Atomics.load(this.cells, this.#node() + LOG_LEVEL);
  }

  /** The amount by which the cluster's time is ahead of this machine's. It is kept in whole seconds, up to 68 years. */
  set clockCorrectionMs(correctionMs: number) {
    const seconds = Math.max(-(2 ** 31), Math.min(2 ** 31 - 1, Math.round(correctionMs / 1000)));
    Atomics.store(this.cells, this.#node() + CLOCK_CORRECTION, seconds);
  }

  get clockCorrectionMs(): number {
    return 1000 * Atomics.load(this.cells, this.#node() + CLOCK_CORRECTION);
  }

  #block(shard: number): number {
    assert(shard >= 0 && shard < this.#shardCount, 'the shard is one of the node');
    return shard * BLOCK_CELLS;
  }

  #node(): number {
    return this.#shardCount * BLOCK_CELLS;
  }
}
