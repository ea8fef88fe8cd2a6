import type { Difference } from './compare.js';
import type { History } from './history.js';
import { JUSTIFIED } from './justified.js';

/** What many histories have shown. */
export class Report {
  /** The number of histories with a difference that is not justified. */
  failed = 0;
  #histories = 0;
  #comparisons = 0;
  /** For each kind of difference, how many histories show it, and the shortest of them. */
  readonly #kinds = new Map<string, { count: number; shortest: History }>();
  readonly #justified = new Map(JUSTIFIED.map((entry) => [entry, 0]));
  readonly #outcomes = new Set<string>();

  note(history: History): void {
    this.#histories += 1;
    this.#comparisons += history.outcomes.length;
    for (const outcome of history.outcomes) this.#outcomes.add(outcome);
    for (const entry of history.justified) this.#justified.set(entry, (this.#justified.get(entry) ?? 0) + 1);
    if (history.differences.length > 0) this.failed += 1;
    for (const kind of new Set(history.differences.map(kindOf))) {
      const known = this.#kinds.get(kind) ?? { count: 0, shortest: history };
      known.count += 1;
      if (history.log.length < known.shortest.log.length) known.shortest = history;
      this.#kinds.set(kind, known);
    }
  }

  text(): string {
    const kinds = [...this.#kinds].sort(([a], [b]) => a.localeCompare(b));
    const shown = new Set(kinds.map(([, { shortest }]) => shortest));
    const sums = `${this.#histories} histories, ${this.#comparisons} comparisons, ${this.#outcomes.size} kinds of answers`;
    return [
      ...[...shown].flatMap(({ seed, log }) => [`History of seed ${seed}:`, ...log, '']),
      ...kinds.map(([kind, { count, shortest }]) => `different in ${count}, such as HISTORY_SEED=${shortest.seed}: ${kind}`),
      ...[...this.#justified].map(([{ reason }, times]) => `justified ${times} times: ${reason}`),
      `${sums}: ${this.failed} histories differ\n`,
    ].join('\n');
  }
}

function kindOf({ api, path, ours, theirs }: Difference): string {
  const brief = (value: unknown): string => {
    if (Array.isArray(value)) return 'a list';
    if (typeof value === 'object' && value !== null) return 'an answer';
    if (typeof value === 'string' && value.length > 0 && path !== '') return 'a text';
    return typeof value === 'number' && value > 0 && !/errorCode$/i.test(path) ? 'a number' : String(JSON.stringify(value));
  };
  return `${api} ${path}: ours ${brief(ours)}, Kafka ${brief(theirs)}`;
}
