import type { TopicId } from '../../../transport/ports.js';
import { SPAN_MS_MIN, WINDOW_MS } from './rate-counter.js';

/* The cells of one row. The counts are of the current window and of the one before it. */
const GENERATION = 0;
const CREATED_AT_MS = 1;
const WINDOW_AT_MS = 2;
const MESSAGES = 3;
const BYTES = 4;
const MESSAGES_BEFORE = 5;
const BYTES_BEFORE = 6;
const ROW_CELLS = 7;

export interface TopicRates {
  readonly messages: number;
  readonly bytes: number;
}

/**
 * The rates of one tenant's topics, as a `RateCounter` would give them. The rows follow the transport's topic table, so they are bounded
 * by `mqtt.topics_max`, and a new topic costs no object.
 */
export class TopicTraffic {
  readonly #generations: Int32Array;
  /** The position of each topic number's row. Position 0 is unused, and has a generation that no topic has. */
  #rowOf: Int32Array = new Int32Array(0);
  #cells: Float64Array = new Float64Array(2 * ROW_CELLS).fill(-1);
  #filled: number = ROW_CELLS;

  constructor(generations: Int32Array) {
    this.#generations = generations;
  }

  add(topic: TopicId, messages: number, bytes: number, nowMs: number): void {
    const row = topic < this.#rowOf.length && this.#rowOf[topic] > 0 ? this.#rowOf[topic] : this.#addRow(topic);
    const cells = this.#cells;
    if (cells[row + GENERATION] !== this.#generations[topic]) {
      cells[row + GENERATION] = this.#generations[topic];
      cells[row + CREATED_AT_MS] = nowMs;
      cells[row + WINDOW_AT_MS] = Number.NEGATIVE_INFINITY;
    }
    this.#maybeMoveWindow(row, nowMs);
    cells[row + MESSAGES] += messages;
    cells[row + BYTES] += bytes;
  }

  /** Returns the rates for a second, or null if the tenant has not used the topic that has this number now. */
  ratesOf(topic: TopicId, nowMs: number): TopicRates | null {
    const cells = this.#cells;
    const row = this.#rowOf[topic] ?? 0;
    if (cells[row + GENERATION] !== this.#generations[topic]) return null;
    this.#maybeMoveWindow(row, nowMs);
    const seconds = Math.max(SPAN_MS_MIN, nowMs - Math.max(cells[row + CREATED_AT_MS], cells[row + WINDOW_AT_MS] - WINDOW_MS)) / 1000;
    return {
      messages: (cells[row + MESSAGES] + cells[row + MESSAGES_BEFORE]) / seconds,
      bytes: (cells[row + BYTES] + cells[row + BYTES_BEFORE]) / seconds,
    };
  }

  #maybeMoveWindow(row: number, nowMs: number): void {
    const cells = this.#cells;
    const elapsedMs = nowMs - cells[row + WINDOW_AT_MS];
    if (elapsedMs >= 0 && elapsedMs < WINDOW_MS) return;
    const isNext = elapsedMs > 0 && elapsedMs < 2 * WINDOW_MS;
    cells[row + MESSAGES_BEFORE] = isNext ? cells[row + MESSAGES] : 0;
    cells[row + BYTES_BEFORE] = isNext ? cells[row + BYTES] : 0;
    cells[row + MESSAGES] = 0;
    cells[row + BYTES] = 0;
    cells[row + WINDOW_AT_MS] = Math.floor(nowMs / WINDOW_MS) * WINDOW_MS;
    cells[row + CREATED_AT_MS] = Math.min(cells[row + CREATED_AT_MS], nowMs); // The clock may have been set back.
  }

  #addRow(topic: TopicId): number {
    const topicsMax = this.#generations.length;
    if (topic >= this.#rowOf.length) {
      const rowOf = new Int32Array(Math.min(2 * topic + 1, topicsMax));
      rowOf.set(this.#rowOf);
      this.#rowOf = rowOf;
    }
    const row = this.#filled;
    if (row === this.#cells.length) {
      const cells = new Float64Array(Math.min(4 * row, (topicsMax + 1) * ROW_CELLS));
      cells.set(this.#cells);
      this.#cells = cells;
    }
    this.#cells[row + GENERATION] = -1;
    this.#rowOf[topic] = row;
    this.#filled += ROW_CELLS;
    return row;
  }
}
