interface Branch<Value> {
  readonly values: Value[];
  readonly children: Map<string, Branch<Value>>;
}

/** The work that searches may still do. Each branch that a search visits, and each level of a filter that it finds, is one step. */
export interface SearchBudget {
  steps: number;
}

/** Finds the MQTT topic filters that overlap another filter, without comparing it with all of them. Filters are given as their levels. */
export class FilterTree<Value> {
  readonly #root: Branch<Value> = { values: [], children: new Map() };

  add(levels: readonly string[], value: Value): void {
    let branch = this.#root;
    for (const level of levels) {
      const child = branch.children.get(level) ?? { values: [], children: new Map() };
      branch.children.set(level, child);
      branch = child;
    }
    branch.values.push(value);
  }

  /** Returns the values of the filters that match a topic. It is the case of `overlapping` that is quick enough for each message. */
  matching(topic: string): Value[] {
    const found: Value[] = [];
    collectMatches(this.#root, topic, 0, found);
    return found;
  }

  /** Returns the values of the filters that have a topic in common with this one, or none if the budget was spent before. */
  overlapping(levels: readonly string[], budget: SearchBudget = { steps: Number.POSITIVE_INFINITY }): Value[] {
    if (budget.steps <= 0) return [];
    const found: Value[][] = [];
    const isOpenEnded = levels.at(-1) === '#';
    let branches = [this.#root];
    for (let depth = 0; branches.length > 0; depth += 1) {
      const level = isOpenEnded && depth >= levels.length - 1 ? '#' : levels.at(depth);
      // MQTT 5.0 §4.7.2: a wildcard does not match a first level that begins with $.
      const isMatchable = (name: string): boolean => depth > 0 || !name.startsWith('$');
      branches = branches.flatMap(({ values, children }) => {
        budget.steps -= 1;
        if (level === undefined || level === '#') found.push(values);
        if (isMatchable(level ?? '')) found.push(children.get('#')?.values ?? []);
        if (level === undefined) return [];
        const isWildcard = level === '+' || level === '#';
        const names = isWildcard ? [...children.keys()].filter(isMatchable) : isMatchable(level) ? [level, '+'] : [level];
        return names.flatMap((name) => (name === '#' ? [] : (children.get(name) ?? [])));
      });
    }
    const values = found.flat();
    budget.steps -= values.length * levels.length;
    return values;
  }
}

/** @param start where the next level of the topic begins. It is beyond the end if there is none. */
function collectMatches<Value>({ values, children }: Branch<Value>, topic: string, start: number, found: Value[]): void {
  const takesWildcards = start > 0 || !topic.startsWith('$');
  const rest = takesWildcards ? children.get('#') : undefined;
  if (rest !== undefined) found.push(...rest.values);
  if (start > topic.length) {
    found.push(...values);
    return;
  }
  const slash = topic.indexOf('/', start);
  const end = slash < 0 ? topic.length : slash;
  const named = children.get(topic.slice(start, end));
  const any = takesWildcards ? children.get('+') : undefined;
  if (named !== undefined) collectMatches(named, topic, end + 1, found);
  if (any !== undefined) collectMatches(any, topic, end + 1, found);
}
