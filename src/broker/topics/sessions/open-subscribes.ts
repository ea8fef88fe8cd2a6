interface OpenFilter {
  /** The unanswered SUBSCRIBEs that name it. */
  count: number;
  /** The session did not have it before them, and none of them has been granted. */
  isTentative: boolean;
}

/**
 * The filters of a session's unanswered SUBSCRIBEs. A client that reconnects sends its SUBSCRIBE again while the first may still wait for the
 * disk. So a refusal takes a filter away only if no other SUBSCRIBE waits for it or has been granted it.
 */
export class OpenSubscribes {
  readonly #filters = new Map<string, OpenFilter>();

  get isEmpty(): boolean {
    return this.#filters.size === 0;
  }

  has(filter: string): boolean {
    return this.#filters.has(filter);
  }

  begin(filter: string): void {
    const open = this.#filters.get(filter) ?? { count: 0, isTentative: false };
    open.count += 1;
    this.#filters.set(filter, open);
  }

  noteNew(filter: string): void {
    const open = this.#filters.get(filter);
    if (open !== undefined) open.isTentative = true;
  }

  /** @returns whether the session must give the filter up. */
  end(filter: string, isGranted: boolean): boolean {
    const open = this.#filters.get(filter);
    if (open === undefined) return false;
    if (isGranted) open.isTentative = false;
    open.count -= 1;
    if (open.count > 0) return false;
    this.#filters.delete(filter);
    return open.isTentative;
  }
}
