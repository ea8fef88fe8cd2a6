import type { ParsedRule } from './parsed-rule.js';

/** Which streams are named by rules, whichever clients those rules are for. A lookup does not depend on the number of rules. */
export class StreamNames {
  /** Names of rules, by stream name. */
  readonly #exact = new Map<string, Set<string>>();
  /** Names of rules, by the prefix of stream names. */
  readonly #prefixes = new Map<string, Set<string>>();

  add({ name, filter }: ParsedRule): void {
    const [table, text] = this.#placeOf(filter);
    table.set(text, (table.get(text) ?? new Set<string>()).add(name));
  }

  delete({ name, filter }: ParsedRule): void {
    const [table, text] = this.#placeOf(filter);
    const rules = table.get(text);
    rules?.delete(name);
    if (rules?.size === 0) table.delete(text);
  }

  /**
   * @param isExact prefixes do not count.
   * @param ignored names of rules that do not count.
   * @returns the name of one rule that names the stream; null if none does.
   */
  ruleNaming(stream: string, isExact: boolean, ignored?: ReadonlySet<string>): string | null {
    let rule = firstOf(this.#exact.get(stream), ignored);
    if (!isExact && this.#prefixes.size > 0)
      for (let length = stream.length; rule === null && length >= 0; length -= 1)
        rule = firstOf(this.#prefixes.get(stream.slice(0, length)), ignored);
    return rule;
  }

  /** A placeholder can stand for any text, so its rule names every stream that begins with the text before it. */
  #placeOf(filter: string): readonly [Map<string, Set<string>>, string] {
    const placeholder = filter.indexOf('${');
    if (placeholder >= 0) return [this.#prefixes, filter.slice(0, placeholder)];
    return filter.endsWith('*') ? [this.#prefixes, filter.slice(0, -1)] : [this.#exact, filter];
  }
}

function firstOf(rules: ReadonlySet<string> | undefined, ignored: ReadonlySet<string> | undefined): string | null {
  if (rules !== undefined) for (const rule of rules) if (ignored?.has(rule) !== true) return rule;
  return null;
}
