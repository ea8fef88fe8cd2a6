import { eachInSteps, type Task, takeSteps } from '../../../base/task.js';
import type { GroupLog, PartitionKey } from '../../../journal/ports.js';
import type { GroupRole } from '../../core/leadership/ports.js';
import { PartitionValues, PLACES_TABLE, VALUES_TABLE } from './partition-values.js';

const STEP_ROWS = 512;

/** The last values of one log group. Its rows are loaded at their first use. */
export class GroupValues implements GroupRole {
  readonly partitions: Map<PartitionKey, PartitionValues> = new Map();
  hasEnded = false;
  readonly #log: GroupLog;
  readonly #seed: number;
  readonly #onGrown: (bytes: number) => void;
  /** Several tasks may wait for the rows, and each of them takes steps of this one. */
  #loading: Task | null = null;

  /** @param onGrown is told of each change of its memory. */
  constructor(log: GroupLog, seed: number, onGrown: (bytes: number) => void) {
    this.#log = log;
    this.#seed = seed;
    this.#onGrown = (bytes) => this.hasEnded || onGrown(bytes);
  }

  get hasRows(): boolean {
    return this.#log.table(VALUES_TABLE).size + this.#log.table(PLACES_TABLE).size > 0;
  }

  *load(): Task {
    this.#loading ??= this.#restore();
    while (!this.hasEnded && takeSteps(this.#loading).done !== true) yield;
  }

  /** Call it after `load`. */
  open(key: PartitionKey): PartitionValues {
    const values = this.partitions.getOrInsertComputed(key, () => new PartitionValues(key, this.#log, this.#seed, this.#onGrown));
    values.hasEnded = this.hasEnded;
    return values;
  }

  end(): void {
    for (const values of this.partitions.values()) {
      this.#onGrown(-values.bytes);
      values.hasEnded = true;
    }
    this.hasEnded = true;
  }

  *#restore(): Task {
    yield* eachInSteps(this.#log.table(VALUES_TABLE).entries(), STEP_ROWS, ([name, row]) => {
      const slash = name.indexOf('/');
      this.open(Number(name.slice(0, slash))).restoreValue(name.slice(slash + 1), row);
    });
    yield* eachInSteps(this.#log.table(PLACES_TABLE).entries(), STEP_ROWS, ([name, row]) => this.open(Number(name)).restorePlace(row));
  }
}
