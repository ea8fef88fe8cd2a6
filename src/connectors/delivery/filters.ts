/** Whether some topic matches both filters. */
export function filtersOverlap(one: string, other: string): boolean {
  if (one.startsWith('$') !== other.startsWith('$')) return false;
  const [left, right] = [one.split('/'), other.split('/')];
  for (let level = 0; level < Math.max(left.length, right.length); level += 1) {
    const [a, b] = [left.at(level), right.at(level)];
    if (a === '#' || b === '#') return true;
    if (a === undefined || b === undefined || (a !== b && a !== '+' && b !== '+')) return false;
  }
  return true;
}

/** Whether `outer` matches every topic that `inner` matches. */
export function filterCovers(outer: string, inner: string): boolean {
  if (outer.startsWith('$') !== inner.startsWith('$')) return false;
  const [wide, narrow] = [outer.split('/'), (inner === '#' ? '+/#' : inner).split('/')];
  for (const [level, name] of wide.entries()) {
    if (name === '#') return true;
    if (level >= narrow.length || narrow[level] === '#' || (name !== '+' && name !== narrow[level])) return false;
  }
  return wide.length === narrow.length;
}
