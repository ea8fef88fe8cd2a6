interface Branch<Value> {
  readonly values: Value[];
  readonly children: Map<string, Branch<Value>>;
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

  /** Returns the values of the filters that have a topic in common with this one. */
  overlapping(levels: readonly string[]): Value[] {
    const found: Value[][] = [];
    const isOpenEnded = levels.at(-1) === '#';
    let branches = [this.#root];
    for (let depth = 0; branches.length > 0; depth += 1) {
      const level = isOpenEnded && depth >= levels.length - 1 ? '#' : levels.at(depth);
      // MQTT 5.0 §4.7.2: a wildcard does not match a first level that begins with $.
      const isMatchable = (name: string): boolean => depth > 0 || !name.startsWith('$');
      branches = branches.flatMap(({ values, children }) => {
        if (level === undefined || level === '#') found.push(values);
        if (isMatchable(level ?? '')) found.push(children.get('#')?.values ?? []);
        if (level === undefined) return [];
        const isWildcard = level === '+' || level === '#';
        const names = isWildcard ? [...children.keys()].filter(isMatchable) : isMatchable(level) ? [level, '+'] : [level];
        return names.flatMap((name) => (name === '#' ? [] : (children.get(name) ?? [])));
      });
    }
    return found.flat();
  }
}
