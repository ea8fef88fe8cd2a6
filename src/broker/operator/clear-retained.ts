import type { RetainedPlace, RetainStatus, StoredMessage } from '../core/model.js';
import type { ShardContext } from '../topics/context.js';
import { afterCollected, retainDirectly } from '../topics/retained/retain.js';

/*
  Deletes the retained messages of a filter in rounds. A million deletions take longer than a shard has for an answer, so each round ends
  in time, and says where the next one begins. Nothing is deleted between rounds.
*/

/** A round reads no further page after this time. */
const ROUND_MS = 1000;
/** No further page is read while this many deletions wait for their commit. */
const PENDING_MAX = 4096;

export interface ClearAsk {
  /** A routing filter. */
  readonly filter: string;
  /** The places that all shards have reported in the last round, or null in the first. A shard skips those of other shards. */
  readonly places: readonly RetainedPlace[] | null;
}

export interface ClearResult {
  /** The deletions that are committed. */
  readonly deleted: number;
  /** The places that have not been read yet. */
  readonly places: readonly RetainedPlace[];
  /** Some deletions could not be stored, because the disk is full or a lane is down. */
  readonly isRefused: boolean;
}

class ClearRound {
  readonly #context: ShardContext;
  readonly #filter: string;
  readonly #endMs: number;
  readonly #done: (result: ClearResult) => void;
  #places: RetainedPlace[] = [];
  #deleted = 0;
  #pending = 0;
  #isRefused = false;
  #awaitsCommits = false;

  constructor(context: ShardContext, filter: string, done: (result: ClearResult) => void) {
    this.#context = context;
    this.#filter = filter;
    this.#endMs = context.clock.monotonicMs() + ROUND_MS;
    this.#done = done;
  }

  begin(places: readonly RetainedPlace[] | null): void {
    const { retained } = this.#context.broker;
    this.#places = places === null ? retained.starts() : places.filter(({ group }) => retained.hasStore(group));
    // The first page is read whatever the time is, so that every round makes progress.
    this.#context.later(() => this.#deletePage());
  }

  #deletePage(): void {
    const place = this.#places.pop();
    if (place !== undefined) {
      const { messages, next } = this.#context.broker.retained.page(this.#filter, place);
      if (next !== null) this.#places.push(next);
      this.#delete(messages);
    }
    this.#proceed();
  }

  #delete(messages: readonly StoredMessage[]): void {
    const context = this.#context;
    // Only best-effort changes travel in batches, and on a full disk they would be made in memory alone.
    if (messages.length > 0 && context.journal.state !== 'writable') {
      this.#isRefused = true;
      return;
    }
    this.#pending += messages.length;
    for (const { topic } of messages)
      retainDirectly(context, { topic, message: null, orderUs: context.arrivals.next(), isBestEffort: true }, this.#onOutcome);
  }

  readonly #onOutcome = (status: RetainStatus): void => {
    this.#pending -= 1;
    if (status === 'stored') this.#deleted += 1;
    else this.#isRefused = true;
    if (this.#pending === 0 && this.#awaitsCommits) this.#proceed();
  };

  #proceed(): void {
    const isOver = this.#places.length === 0 || this.#isRefused || this.#context.clock.monotonicMs() >= this.#endMs;
    this.#awaitsCommits = this.#pending >= (isOver ? 1 : PENDING_MAX);
    if (this.#awaitsCommits) return;
    if (isOver) this.#done({ deleted: this.#deleted, places: this.#places, isRefused: this.#isRefused });
    else this.#context.later(() => this.#deletePage());
  }
}

function clearRetained(context: ShardContext, { filter, places }: ClearAsk): Promise<ClearResult> {
  return new Promise((resolve) => {
    const round = new ClearRound(context, filter, resolve);
    if (places === null) afterCollected(context, filter, () => round.begin(null));
    else round.begin(places);
  });
}

export const CLEAR_RETAINED_QUERIES = [{ name: 'clear-retained', on: 'lanes', run: clearRetained }] as const;
