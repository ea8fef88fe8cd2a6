/** Jobs that wait in one line for each key. A line keeps its order, and the lines take turns. */
export class JobLines<Key, Job> {
  /** No line is empty. The first one has the turn. */
  readonly #lines = new Map<Key, Set<Job>>();

  get keys(): Key[] {
    return [...this.#lines.keys()];
  }

  /** The first job of the line that has the turn. */
  get current(): readonly [Key, Job] | undefined {
    for (const [key, [job]] of this.#lines) return [key, job];
    return undefined;
  }

  add(key: Key, job: Job): void {
    this.#lines.set(key, (this.#lines.get(key) ?? new Set<Job>()).add(job));
  }

  /** No job of that line may have begun. */
  addFirst(key: Key, job: Job): void {
    this.#lines.set(key, new Set([job, ...(this.#lines.get(key) ?? [])]));
  }

  delete(key: Key, job: Job): void {
    const line = this.#lines.get(key);
    line?.delete(job);
    if (line?.size === 0) this.#lines.delete(key);
  }

  /** Moves a line behind all others. */
  passTurn(key: Key): void {
    const line = this.#lines.get(key);
    if (line === undefined) return;
    this.#lines.delete(key);
    this.#lines.set(key, line);
  }
}
