/** The size limit of a partition in the streams that have one by default: those in memory, and the built-in stream `mqtt`. */
export const SIZE_LIMIT_DEFAULT: number = 2 ** 30;

/** The size limit of a new stream whose creator names none. 0 is no limit. */
export function defaultSizeLimitOf(storage: 'lmdb' | 'memory'): number {
  return storage === 'memory' ? SIZE_LIMIT_DEFAULT : 0;
}
