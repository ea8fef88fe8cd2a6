import type { LaneServer } from '../../../journal/replication/ports.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import type { LaneShard } from './lane-shard.js';
import type { SlicedWork } from './start-steps.js';

export interface OpeningLaneParts {
  /** Lets the thread do other work between two slices. */
  pause(resume: () => void): void;
  readonly journal: SlicedWork<ShardJournal>;
  build(journal: ShardJournal): LaneShard;
  /** Announces and starts the shard. */
  serve(shard: LaneShard): void;
  /** A slice after the first has ended the opening: with an error, or with null if it has succeeded. */
  onLateEnd(error: unknown): void;
}

/**
 * Loads the journal, the sessions and the retained messages of a lane in slices, so that the thread's other lanes and its clients go on.
 * The lane is announced only then.
 */
export class OpeningLane implements LaneServer {
  readonly #parts: OpeningLaneParts;
  /** Null until the journal is open. */
  #lane: LaneShard | null = null;
  #isGivenUp = false;

  /** Runs the first slice, which is enough for a small lane. @throws StoreError. */
  constructor(parts: OpeningLaneParts) {
    this.#parts = parts;
    this.#advance();
  }

  get isQuiet(): boolean {
    return this.#lane?.isQuiet ?? true;
  }

  get isDrained(): boolean {
    return this.#lane?.isDrained ?? true;
  }

  beginDraining(): void {
    this.#lane?.beginDraining();
  }

  beginClosing(): void {
    this.#isGivenUp = true;
    this.#lane?.beginClosing();
  }

  end(): void {
    this.#isGivenUp = true;
    this.#lane?.end();
  }

  /** @returns whether the lane is served now. */
  #advance(): boolean {
    const lane = this.#lane ?? this.#advanceJournal();
    let isLoaded: boolean;
    try {
      isLoaded = lane !== null && !this.#isGivenUp && lane.loadSlice();
      if (lane !== null && isLoaded && !this.#isGivenUp) this.#parts.serve(lane);
    } catch (error) {
      this.end();
      throw error;
    }
    // The shard may have found damage in its own start.
    if (this.#isGivenUp) this.#release();
    else if (!isLoaded) this.#parts.pause(() => this.#advanceLater());
    return isLoaded;
  }

  #release(): void {
    this.#parts.journal.cancel();
    this.#lane?.end();
  }

  #advanceJournal(): LaneShard | null {
    const step = this.#parts.journal.advance();
    if (step.done === true && !this.#isGivenUp) this.#lane = this.#parts.build(step.value);
    return this.#lane;
  }

  #advanceLater(): void {
    if (this.#isGivenUp) {
      this.#parts.journal.cancel();
      return;
    }
    let isServed: boolean;
    try {
      isServed = this.#advance();
    } catch (error) {
      this.#parts.onLateEnd(error);
      return;
    }
    if (isServed) this.#parts.onLateEnd(null);
  }
}
