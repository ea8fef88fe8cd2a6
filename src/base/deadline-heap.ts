interface Deadline<T> {
  dueMs: number;
  /** In the heap. */
  index: number;
  readonly value: T;
}

/** Things to do at a time, earliest first. Each has one deadline at most: the heap is no larger than what it is about. */
export class DeadlineHeap<T> {
  readonly #items: Deadline<T>[] = [];
  readonly #byValue = new Map<T, Deadline<T>>();

  get length(): number {
    return this.#items.length;
  }

  /** Instead of the deadline that it has. */
  set(value: T, dueMs: number): void {
    let deadline = this.#byValue.get(value);
    if (deadline === undefined) {
      deadline = { dueMs, index: this.#items.length, value };
      this.#byValue.set(value, deadline);
      this.#items.push(deadline);
    }
    deadline.dueMs = dueMs;
    this.#sift(deadline);
  }

  delete(value: T): void {
    const deadline = this.#byValue.get(value);
    if (deadline === undefined) return;
    this.#byValue.delete(value);
    const last = this.#items[this.#items.length - 1];
    this.#swap(deadline, last);
    this.#items.pop();
    if (last !== deadline) this.#sift(last);
  }

  /** Calls `onDue` for everything due at `nowMs`, which has no deadline then. */
  advance(nowMs: number, onDue: (value: T, dueMs: number) => void): void {
    while (this.#items.length > 0 && this.#items[0].dueMs <= nowMs) {
      const { value, dueMs } = this.#items[0];
      this.delete(value);
      onDue(value, dueMs);
    }
  }

  /** Up or down, to where it belongs. */
  #sift(deadline: Deadline<T>): void {
    const items = this.#items;
    while (deadline.index > 0 && items[(deadline.index - 1) >> 1].dueMs > deadline.dueMs)
      this.#swap(deadline, items[(deadline.index - 1) >> 1]);
    for (let left = deadline.index * 2 + 1; left < items.length; left = deadline.index * 2 + 1) {
      const child = left + 1 < items.length && items[left + 1].dueMs < items[left].dueMs ? items[left + 1] : items[left];
      if (child.dueMs >= deadline.dueMs) return;
      this.#swap(deadline, child);
    }
  }

  #swap(a: Deadline<T>, b: Deadline<T>): void {
    const { index } = a;
    a.index = b.index;
    b.index = index;
    this.#items[a.index] = a;
    this.#items[b.index] = b;
  }
}
