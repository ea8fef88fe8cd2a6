import type { EventLoop } from '../../base/event-loop.js';
import { SharedBytes } from '../../base/shared-bytes.js';
import { COUNTER, OUTPUT_RULES, TRAFFIC_DOWNLOAD_TICK } from '../ports.js';
import type { Connection } from './connection.js';
import { Download } from './download.js';
import type { Reactor } from './reactor.js';

/*
  The payload of a large message is kept once for all its receivers, and each of them downloads it at its own pace.

    memory   Payloads have a budget of their own, as large as the output budget. A payload that is already held is always accepted, and
             so is any payload while at most half is used. The other half is for connections that are not downloading yet.
    stalls   A download is closed only if its peer has taken nothing for 10 s while other payloads are refused.
    marks    The longest payload and 4 MiB of further ones do not count against a connection's marks.
    turns    All downloads together write about 4 MiB in a turn.
*/

/** A carrier may copy what it is given, so it gets one piece at a time. */
const PIECE_BYTES_MIN = 8 * 1024;
const PIECE_BYTES_MAX = 256 * 1024;

export class LargePayloads {
  readonly #reactor: Reactor;
  readonly #loop: EventLoop;
  readonly #payloads = new SharedBytes();
  readonly #downloading = new Set<Connection>();
  /** The downloads whose carriers can take another piece, in the order in which they are served. */
  readonly #writable = new Set<Connection>();
  #isScheduled = false;
  #wasRefused = false;

  constructor(reactor: Reactor, loop: EventLoop) {
    this.#reactor = reactor;
    this.#loop = loop;
  }

  get memoryBytes(): number {
    return this.#payloads.byteLength;
  }

  takes({ waitingBytes, outputBytesMax, download }: Connection, payload: Uint8Array): boolean {
    if (waitingBytes > 0 && waitingBytes + payload.length + OUTPUT_RULES.shortMarkBytes > outputBytesMax) return false;
    const { bytesMax } = this.#reactor.outputBudget;
    if (this.memoryBytes <= bytesMax / 2 || (download === null && this.memoryBytes + payload.length <= bytesMax)) return true;
    if (this.#payloads.find(payload) !== undefined) return true;
    this.#wasRefused = true;
    return false;
  }

  /** From now on all output of the connection goes through its download, until that is empty. */
  open(connection: Connection): Download {
    connection.download ??= new Download(this.#payloads);
    this.#downloading.add(connection);
    return connection.download;
  }

  end(connection: Connection): void {
    connection.download?.discard();
    connection.download = null;
    this.#downloading.delete(connection);
    this.#writable.delete(connection);
  }

  onWritable(connection: Connection): void {
    this.#writable.add(connection);
    this.#schedule();
  }

  onTick(): void {
    const { outputBudget, traffic } = this.#reactor;
    if (outputBudget.tick % OUTPUT_RULES.scanTicks !== 0) return;
    for (const connection of this.#downloading) {
      const stalledTicks = outputBudget.tick - connection.progressTick;
      if (stalledTicks <= OUTPUT_RULES.scanTicks) traffic.set(connection.id, TRAFFIC_DOWNLOAD_TICK, this.#reactor.now());
      if (this.#wasRefused && stalledTicks >= OUTPUT_RULES.stallTicks && this.memoryBytes > outputBudget.bytesMax / 2)
        outputBudget.closeForMemory(connection);
    }
    this.#wasRefused = false;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#loop.soon(() => this.#turn());
  }

  /** A connection whose carrier takes a piece at once joins the end of the line again, and this loop comes back to it. */
  #turn(): void {
    let writtenBytes = 0;
    for (const connection of this.#writable) {
      if (this.#reactor.isClosed) return;
      if (writtenBytes >= OUTPUT_RULES.turnBytes) break;
      this.#writable.delete(connection);
      writtenBytes += Math.max(PIECE_BYTES_MIN, this.#writePiece(connection));
    }
    this.#isScheduled = false;
    if (this.#writable.size > 0) this.#schedule();
    this.#reactor.submit();
  }

  #writePiece(connection: Connection): number {
    const reactor = this.#reactor;
    const { bytesMax, usedBytes } = reactor.outputBudget;
    const share = Math.floor((bytesMax / 4 - usedBytes) / 64);
    const piece = connection.download?.take(Math.min(PIECE_BYTES_MAX, Math.max(PIECE_BYTES_MIN, share))) ?? null;
    if (piece === null) return 0;
    if (connection.download?.length === 0) {
      this.end(connection);
      if (connection.phase === 'closing') reactor.output.markDirty(connection);
    }
    reactor.counters[COUNTER.backlogBytes] += piece.length;
    connection.carrier?.write(piece);
    reactor.onWaiting(connection);
    return piece.length;
  }
}
