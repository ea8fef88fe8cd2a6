/** How long output may be on its way to the client. A link with a long round trip gets twice that, up to the second limit. */
const DELAY_MS = 350;
const DELAY_MS_MAX = 2000;
/** Further writes are added to the last one. */
const WRITES_MAX = 32;

/** In bytes or in messages. */
export interface WindowSizes {
  readonly min: number;
  readonly first: number;
  readonly max: number;
}

interface Write {
  /** Its end in all output of the connection. */
  end: number;
  /** The part that the client has not confirmed. */
  open: number;
  readonly atMs: number;
}

/**
 * Output that has left the broker cannot be replaced by newer values, and the buffers on a slow link hold minutes of it. This window
 * therefore allows about as much unconfirmed output as the client confirms in `DELAY_MS`. It shrinks only when output is late, so a client
 * that has been idle still takes a burst. It counts only its own writes, so other subscriptions of the connection cannot keep it shut.
 */
export class SendWindow {
  size: number;
  /** Own output that was unconfirmed at the last update, or has been sent since. */
  open = 0;
  readonly #sizes: WindowSizes;
  readonly #delayMs: number;
  readonly #writes: Write[] = [];
  /** The end of all output of the connection, as far as it is known. */
  #end = 0;
  /** The own output that the client has confirmed lately: a sum that decays over the delay. */
  #recent = 0;
  #updatedMs = 0;
  #doubledMs = 0;

  constructor(sizes: WindowSizes, roundTripMs: number) {
    this.size = sizes.first;
    this.#sizes = sizes;
    this.#delayMs = Math.min(DELAY_MS_MAX, Math.max(DELAY_MS, 2 * roundTripMs));
  }

  get room(): number {
    return this.size - this.open;
  }

  /** Less room is not worth a write. */
  get isOpen(): boolean {
    return this.room >= this.size / 4;
  }

  onSent(amount: number, nowMs: number): void {
    if (amount <= 0) return;
    const writes = this.#writes;
    this.open += amount;
    this.#end += amount;
    if (writes.length < WRITES_MAX) writes.push({ end: 0, open: 0, atMs: nowMs });
    const last = writes[writes.length - 1];
    last.end = this.#end;
    last.open += amount;
  }

  /** Takes the progress of all output of the connection: how much the client has ever confirmed, and how much it has not. */
  update(nowMs: number, confirmed: number, unconfirmed: number): void {
    const { min, first, max } = this.#sizes;
    const writes = this.#writes;
    const delayMs = this.#delayMs;
    let open = 0;
    let isEarly = false;
    this.#end = confirmed + unconfirmed;
    for (const write of writes) {
      write.end = Math.min(write.end, this.#end); // A write may be shorter than its estimate.
      write.open = Math.max(0, Math.min(write.open, write.end - confirmed));
      open += write.open;
      isEarly ||= write.open === 0 && write.atMs >= this.#doubledMs && nowMs - write.atMs <= delayMs / 2;
    }
    while (writes.at(0)?.open === 0) writes.shift();
    const isLate = nowMs - (writes.at(0)?.atMs ?? nowMs) > delayMs;
    this.#recent = this.#recent * Math.exp(Math.min(0, this.#updatedMs - nowMs) / delayMs) + this.open - open;
    this.#updatedMs = nowMs;
    this.open = open;
    // A client that skips most of each burst confirms too little to regain its window by `#recent`.
    if (isEarly && this.size < first) {
      this.size = Math.min(first, 2 * this.size);
      this.#doubledMs = nowMs;
    }
    this.size = Math.min(max, Math.max(isLate ? min : this.size, this.#recent));
  }
}
