/** Filters of one session that are compared with each other. Beyond that, all are taken to overlap. */
const COMPARED_FILTERS_MAX = 100;

/** An upper bound for the number of these filters that one topic can match. */
export function matchesAtMost(filters: readonly string[]): number {
  if (filters.length === 1 || filters.length > COMPARED_FILTERS_MAX) return filters.length;
  if (!filters.some((filter) => /[+#]/.test(filter))) return 1;
  const all = filters.map((filter) => filter.split('/'));
  // If n filters match one topic, each of them overlaps at least n filters, itself included.
  const overlaps = all.map((levels) => all.filter((other) => overlap(levels, other)).length).sort((left, right) => right - left);
  return overlaps.filter((count, at) => count > at).length;
}

/** Whether some topic may match both filters, which are given as their levels. */
export function overlap(left: readonly string[], right: readonly string[]): boolean {
  for (let level = 0; level < Math.max(left.length, right.length); level += 1) {
    if (left[level] === '#' || right[level] === '#') return true;
    if (level >= left.length || level >= right.length) return false;
    if (left[level] !== right[level] && left[level] !== '+' && right[level] !== '+') return false;
  }
  return true;
}
