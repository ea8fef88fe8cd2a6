/** The priority of a stream is an integer from the negative of this limit up to the limit. */
export const STREAM_PRIORITY_MAX = 1000;

/** Orders streams as their filters are tried: the highest priority first, and equal priorities by name. */
export function byPriority(left: RankedStream, right: RankedStream): number {
  return (right.priority ?? 0) - (left.priority ?? 0) || Number(left.name > right.name) - Number(left.name < right.name);
}

interface RankedStream {
  readonly name: string;
  readonly priority?: number;
}
