import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { PushRows } from '../messages/push-rows.js';
import { PUSH_FRONT, RUN_COUNT, RUN_LENGTH, RUN_OFFSET, RUN_PUBLISHER, RUN_WORDS, versionAt } from '../messages/run-rows.js';
import { RunView } from '../messages/run-view.js';
import { NO_GROUP } from '../ports.js';
import type { Deliveries } from '../routes/ports.js';

/** A batch stays well below the usual window of a client, and below the high mark of its output. */
const MESSAGES_MAX = 256;
const BYTES_MAX = 64 * 1024;

const NONE: readonly FanOut[] = [];

/** Joins adjacent runs for the same receivers. */
export class BatchedDeliveries implements Deliveries {
  rows: PushRows;
  from = 0;
  to = 0;
  readonly whole: RunView = new RunView();
  readonly #context: ShardContext;
  /** The runs that came through `add`. Their rows name the publisher only if it is a connection of this shard. */
  readonly #added = new PushRows(MESSAGES_MAX);
  readonly #sessions = new Array<Session | null>(MESSAGES_MAX).fill(null);
  /** Views of the first `#loaded` rows. Only receivers that cannot take the whole batch need them. */
  readonly #views: RunView[] = [];
  #loaded = 0;
  /** Null until a receiver with No Local asks. */
  #publishers: Set<Session | null> | null = null;
  readonly #interrupted = new RunView();
  #fanOuts: readonly FanOut[] = NONE;
  isOpen = false;
  isDelivering = false;

  constructor(context: ShardContext) {
    this.#context = context;
    this.rows = this.#added;
    this.#added.loadPublisher = (at, run) => {
      run.connection = this.#added.words[at + RUN_PUBLISHER];
      run.session = this.#sessions[at / RUN_WORDS];
    };
  }

  /** Operators who time or follow deliveries need single runs. */
  open(): void {
    this.isOpen = this.#context.observers.slow === null && this.#context.observers.follows === null;
  }

  close(): void {
    this.isOpen = false;
    this.flush();
  }

  add(fanOuts: readonly FanOut[]): void {
    if (fanOuts.length === 0) return;
    const { run } = this.#context;
    const rows = this.#added;
    const isNext = fanOuts === this.#fanOuts && rows === this.rows && run.bytes === this.whole.bytes;
    if (!isNext || !this.#maybeJoin(run.offset, run.length, run.count, run.version)) {
      this.flush();
      if (!this.isOpen) {
        const wasDelivering = this.isDelivering;
        this.isDelivering = true;
        for (const fanOut of fanOuts) fanOut.deliver();
        this.isDelivering = wasDelivering;
        return;
      }
      this.#begin(fanOuts, rows, 0);
      this.whole.set(run.space, run.bytes, run.offset, run.length, run.count, run.version);
    }
    const at = this.to - RUN_WORDS;
    rows.store(at, run, 0, NO_GROUP);
    rows.words[at + RUN_PUBLISHER] = run.connection;
    this.#sessions[at / RUN_WORDS] = run.session;
  }

  addRow(fanOuts: readonly FanOut[], rows: PushRows, at: number): void {
    if (fanOuts.length === 0) return;
    const { words } = rows;
    const offset = words[at + RUN_OFFSET];
    const length = words[at + RUN_LENGTH];
    const count = words[at + RUN_COUNT];
    const version = versionAt(words, at);
    if (fanOuts === this.#fanOuts && rows === this.rows && at === this.to && this.#maybeJoin(offset, length, count, version)) return;
    this.flush();
    this.#begin(fanOuts, rows, at);
    this.whole.set(rows.space, rows.bytes, offset, length, count, version);
    if (!this.isOpen) this.flush();
  }

  flush(): void {
    const fanOuts = this.#fanOuts;
    if (fanOuts === NONE) return;
    const { run } = this.#context;
    const wasOpen = this.isOpen;
    // A delivery may cause another publish, which then leaves by itself.
    this.isOpen = false;
    this.isDelivering = true;
    this.#fanOuts = NONE;
    this.#interrupted.assign(run);
    if (this.to - this.from === RUN_WORDS) {
      this.rows.load(this.from, run);
      for (const fanOut of fanOuts) fanOut.deliver();
    } else for (const fanOut of fanOuts) this.#deliverTo(fanOut);
    run.assign(this.#interrupted);
    this.isDelivering = false;
    this.isOpen = wasOpen;
  }

  viewOf(at: number): RunView {
    const views = this.#views;
    const index = (at - this.from) / RUN_WORDS;
    for (; this.#loaded <= index; this.#loaded += 1) {
      if (this.#loaded === views.length) views.push(new RunView());
      this.rows.load(this.from + this.#loaded * RUN_WORDS, views[this.#loaded]);
    }
    return views[index];
  }

  isPublisher(session: Session): boolean {
    if (this.#publishers === null) {
      this.#publishers = new Set();
      for (let at = this.from; at < this.to; at += RUN_WORDS) this.#publishers.add(this.viewOf(at).session);
    }
    return this.#publishers.has(session);
  }

  eachRun(deliver: () => void): void {
    const { run } = this.#context;
    for (let at = this.from; at < this.to; at += RUN_WORDS) {
      const view = this.viewOf(at);
      run.assign(view);
      deliver();
      // Later receivers share the copy that this one may have made, unless a publish that it caused has overwritten the run.
      if (run.bytes === view.bytes && run.offset === view.offset) view.assign(run);
    }
  }

  eachPublisher(visit: (messages: number) => void): void {
    const { rows, to } = this;
    const { words } = rows;
    for (let at = this.from; at < to;) {
      const publisher = words[at + RUN_PUBLISHER];
      const front = words[at + PUSH_FRONT];
      let messages = 0;
      rows.load(at, this.#context.run);
      for (; at < to && words[at + RUN_PUBLISHER] === publisher && words[at + PUSH_FRONT] === front; at += RUN_WORDS)
        messages += words[at + RUN_COUNT];
      visit(messages);
    }
  }

  #begin(fanOuts: readonly FanOut[], rows: PushRows, at: number): void {
    this.#fanOuts = fanOuts;
    this.rows = rows;
    this.from = at;
    this.to = at + RUN_WORDS;
    this.#loaded = 0;
    this.#publishers = null;
  }

  /** Extends the batch by the next row, if its frames follow in memory and are alike. */
  #maybeJoin(offset: number, length: number, count: number, version: 4 | 5): boolean {
    const { whole } = this;
    if (offset !== whole.offset + whole.length || version !== whole.version || whole.bytes[offset] !== whole.bytes[whole.offset])
      return false;
    if (whole.count + count > MESSAGES_MAX || whole.length + length > BYTES_MAX) return false;
    whole.length += length;
    whole.count += count;
    this.to += RUN_WORDS;
    return true;
  }

  #deliverTo(fanOut: FanOut): void {
    if (fanOut.deliverBatch === undefined) this.eachRun(() => fanOut.deliver());
    else fanOut.deliverBatch();
  }
}
