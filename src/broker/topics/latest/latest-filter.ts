export const LATEST_PREFIX = '$latest/';

export function isLatest(filter: string): boolean {
  return filter.startsWith(LATEST_PREFIX);
}

/** Returns the filter after `$latest/`. Any other filter is returned unchanged. */
export function withoutLatest(filter: string): string {
  return isLatest(filter) ? filter.slice(LATEST_PREFIX.length) : filter;
}
