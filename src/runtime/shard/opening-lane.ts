import type { EventLoop } from '../../base/event-loop.js';
import type { LaneServer } from '../../journal/replication/ports.js';
import type { ShardJournal } from '../../journal/shard-journal.js';
import type { SlicedWork } from './start-steps.js';

export interface OpeningLaneParts {
  readonly loop: EventLoop;
  readonly journal: SlicedWork<ShardJournal>;
  /** Builds, announces and starts the shard of the lane. */
  serve(journal: ShardJournal): LaneServer;
  /** A slice after the first has ended the opening: with an error, or with null if it has succeeded. */
  onLateEnd(error: unknown): void;
}

/** Loads the journal of a lane in slices, so that the thread's other lanes and its clients go on. The lane is announced only then. */
export class OpeningLane implements LaneServer {
  readonly #parts: OpeningLaneParts;
  #server: LaneServer | null = null;
  #isGivenUp = false;

  /** Runs the first slice, which is enough for a small lane. @throws StoreError. */
  constructor(parts: OpeningLaneParts) {
    this.#parts = parts;
    this.#advance();
  }

  get isQuiet(): boolean {
    return this.#server?.isQuiet ?? true;
  }

  beginClosing(): void {
    this.#isGivenUp = true;
    this.#server?.beginClosing();
  }

  end(): void {
    this.#isGivenUp = true;
    this.#server?.end();
  }

  #advance(): void {
    const step = this.#parts.journal.advance();
    if (this.#isGivenUp) return;
    if (step.done !== true) {
      this.#parts.loop.soon(() => this.#advanceLater());
      return;
    }
    this.#server = this.#parts.serve(step.value);
    if (this.#isGivenUp) this.#server.end(); // The shard has found damage in its own start.
  }

  #advanceLater(): void {
    if (this.#isGivenUp) return;
    try {
      this.#advance();
    } catch (error) {
      this.#parts.onLateEnd(error);
      return;
    }
    if (this.#server !== null) this.#parts.onLateEnd(null);
  }
}
