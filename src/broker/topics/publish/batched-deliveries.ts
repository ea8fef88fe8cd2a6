import type { FanOut } from '../clients/protocol.js';
import type { ShardContext } from '../context.js';
import { RunView } from '../messages/run-view.js';
import type { Deliveries } from '../routes/ports.js';

/** A batch stays well below the usual window of a client, and below the high mark of its output. */
const MESSAGES_MAX = 256;
const BYTES_MAX = 64 * 1024;
const NONE: readonly FanOut[] = [];

/** Joins adjacent runs for the same receivers. */
export class BatchedDeliveries implements Deliveries {
  readonly runs: RunView[] = [];
  size = 0;
  readonly whole: RunView = new RunView();
  readonly #context: ShardContext;
  readonly #interrupted = new RunView();
  #fanOuts: readonly FanOut[] = NONE;
  #isOpen = false;

  constructor(context: ShardContext) {
    this.#context = context;
  }

  /** Operators who time or follow deliveries need single runs. */
  open(): void {
    this.#isOpen = this.#context.slow === null && this.#context.follows === null;
  }

  close(): void {
    this.#isOpen = false;
    this.flush();
  }
  add(fanOuts: readonly FanOut[]): void {
    if (fanOuts.length === 0) return;
    const { run } = this.#context;
    const { whole } = this;
    if (this.size > 0 && fanOuts === this.#fanOuts && continues(whole, run)) {
      whole.length += run.length;
      whole.count += run.count;
    } else {
      this.flush();
      if (!this.#isOpen) {
        for (const fanOut of fanOuts) fanOut.deliver();
        return;
      }
      this.#fanOuts = fanOuts;
      whole.set(run.space, run.bytes, run.offset, run.length, run.count, run.version);
    }
    if (this.size === this.runs.length) this.runs.push(new RunView());
    this.runs[this.size].assign(run);
    this.size += 1;
  }

  flush(): void {
    const fanOuts = this.#fanOuts;
    if (this.size === 0 || fanOuts === NONE) return;
    const { run } = this.#context;
    const wasOpen = this.#isOpen;
    // A delivery may cause another publish, which then leaves by itself.
    this.#isOpen = false;
    this.#fanOuts = NONE;
    this.#interrupted.assign(run);
    if (this.size === 1) {
      run.assign(this.runs[0]);
      for (const fanOut of fanOuts) fanOut.deliver();
    } else for (const fanOut of fanOuts) this.#deliverTo(fanOut);
    run.assign(this.#interrupted);
    this.size = 0;
    this.#isOpen = wasOpen;
  }

  eachRun(deliver: () => void): void {
    const { run } = this.#context;
    for (let at = 0; at < this.size; at += 1) {
      run.assign(this.runs[at]);
      deliver();
      this.runs[at].assign(run); // Later receivers share the copy that this one may have made.
    }
  }

  #deliverTo(fanOut: FanOut): void {
    if (fanOut.deliverBatch === undefined) this.eachRun(() => fanOut.deliver());
    else fanOut.deliverBatch();
  }
}

function continues(whole: RunView, run: RunView): boolean {
  if (run.bytes !== whole.bytes || run.offset !== whole.offset + whole.length) return false;
  if (run.version !== whole.version || run.bytes[run.offset] !== run.bytes[whole.offset]) return false;
  return whole.count + run.count <= MESSAGES_MAX && whole.length + run.length <= BYTES_MAX;
}
