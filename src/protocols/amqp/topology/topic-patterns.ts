/** One word of one or more patterns. */
class Word {
  /** The following words, with `*` and `#` among them. */
  next: Map<string, Word> | null = null;
  /** The pattern that ends here. */
  pattern: string | null = null;
  /** The last round of a match that has reached this word. Each word of the routing key is a round. */
  round = 0;
  readonly isHash: boolean;

  constructor(isHash: boolean) {
    this.isHash = isHash;
  }
}

/** A word of the trie costs about as much as four other steps of routing. */
const WORD_STEPS = 4;
const WILDCARD = /(?:^|\.)[*#](?:\.|$)/;

export function hasWildcard(bindingKey: string): boolean {
  return WILDCARD.test(bindingKey);
}

/**
 * The binding keys of a topic exchange that have wildcards, as a trie. A match follows all branches at once and reaches each word of the trie
 * at most once for each word of the routing key, so repeated `#` cannot make it exponential.
 */
export class TopicPatterns {
  readonly #root = new Word(false);
  #round = 0;

  add(pattern: string): void {
    let word = this.#root;
    for (const text of pattern.split('.')) {
      word.next ??= new Map();
      const next = word.next.get(text) ?? new Word(text === '#');
      word.next.set(text, next);
      word = next;
    }
    word.pattern = pattern;
  }

  delete(pattern: string): void {
    const texts = pattern.split('.');
    const path = [this.#root];
    for (const text of texts) {
      const next = path[path.length - 1].next?.get(text);
      if (next === undefined) return;
      path.push(next);
    }
    path[texts.length].pattern = null;
    for (let at = texts.length; at > 0 && path[at].pattern === null && path[at].next === null; at -= 1) {
      const parent = path[at - 1];
      parent.next?.delete(texts[at - 1]);
      if (parent.next?.size === 0) parent.next = null;
    }
  }

  /**
   * The empty routing key has no words. A pattern may be found more than once.
   * @returns the steps that it took. It gives up when they exceed `stepsMax`.
   */
  match(routingKey: string, stepsMax: number, found: (pattern: string) => void): number {
    if (this.#root.next === null) return 0;
    let steps = routingKey.length >> 2;
    let reached: Word[] = [];
    this.#round += 1;
    this.#reach(this.#root, reached);
    for (const text of routingKey === '' ? [] : routingKey.split('.')) {
      const before = reached;
      reached = [];
      this.#round += 1;
      for (const word of before) {
        if (word.isHash && word.next !== null) this.#reach(word, reached);
        else if (word.isHash && word.pattern !== null) found(word.pattern); // A final `#` matches whatever follows.
        this.#reach(word.next?.get(text), reached);
        this.#reach(word.next?.get('*'), reached);
      }
      steps += before.length * WORD_STEPS;
      if (reached.length === 0 || steps > stepsMax) return steps;
    }
    for (const { pattern } of reached) if (pattern !== null) found(pattern);
    return steps;
  }

  /** Adds the word and every `#` that follows it, because `#` also matches no word. */
  #reach(first: Word | undefined, reached: Word[]): void {
    for (let word = first; word !== undefined && word.round !== this.#round; word = word.next?.get('#')) {
      word.round = this.#round;
      reached.push(word);
    }
  }
}
