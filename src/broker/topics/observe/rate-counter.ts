export const WINDOW_MS = 5000;
/** A new counter divides by at least this time, so that its first message does not look like a burst. */
export const SPAN_MS_MIN = 1000;

/**
 * Counts messages and bytes, and gives their rates over the last 5 to 10 seconds. It needs no timer: the windows move on when
 * something is added. Times are milliseconds since the epoch.
 */
export class RateCounter {
  messages = 0;
  bytes = 0;
  lastAtMs = 0;
  #createdAtMs = 0;
  /** The start of the current window. */
  #windowAtMs = 0;
  /** The totals at the start of the current window, and at the start of the one before it. */
  #messagesAtWindow = 0;
  #bytesAtWindow = 0;
  #messagesBefore = 0;
  #bytesBefore = 0;

  constructor(nowMs: number) {
    this.lastAtMs = nowMs;
    this.#createdAtMs = nowMs;
    this.#moveWindow(nowMs);
  }

  add(messages: number, bytes: number, nowMs: number): void {
    this.#maybeMoveWindow(nowMs);
    this.messages += messages;
    this.bytes += bytes;
    this.lastAtMs = nowMs;
  }

  messagesRate(nowMs: number): number {
    this.#maybeMoveWindow(nowMs);
    return (this.messages - this.#messagesBefore) / this.#spanSeconds(nowMs);
  }

  bytesRate(nowMs: number): number {
    this.#maybeMoveWindow(nowMs);
    return (this.bytes - this.#bytesBefore) / this.#spanSeconds(nowMs);
  }

  #maybeMoveWindow(nowMs: number): void {
    const elapsedMs = nowMs - this.#windowAtMs;
    if (elapsedMs >= WINDOW_MS || elapsedMs < 0) this.#moveWindow(nowMs);
  }

  #moveWindow(nowMs: number): void {
    const windowAtMs = nowMs - (nowMs % WINDOW_MS);
    const isNext = windowAtMs === this.#windowAtMs + WINDOW_MS;
    this.#messagesBefore = isNext ? this.#messagesAtWindow : this.messages;
    this.#bytesBefore = isNext ? this.#bytesAtWindow : this.bytes;
    this.#messagesAtWindow = this.messages;
    this.#bytesAtWindow = this.bytes;
    this.#windowAtMs = windowAtMs;
    this.#createdAtMs = Math.min(this.#createdAtMs, nowMs); // The clock may have been set back.
  }

  #spanSeconds(nowMs: number): number {
    return Math.max(SPAN_MS_MIN, nowMs - Math.max(this.#createdAtMs, this.#windowAtMs - WINDOW_MS)) / 1000;
  }
}
