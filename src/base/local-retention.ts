/* How much of a tiered stream stays on the local disk, unless its operator says otherwise. */

export const LOCAL_RETENTION_TIME_DEFAULT = 86_400_000;
/** For each partition. */
export const LOCAL_RETENTION_BYTES_DEFAULT: number = 2 ** 30;
