/** The order of a backup lists what it already has, with about 70 bytes for a remote object or a log group of a segment. */
export const BACKUP_ORDER_BYTES_MAX: number = 256 * 2 ** 20;

/** Each side gives a backup up after this time without progress. The largest object takes 17 minutes at the lowest speed limit. */
export const BACKUP_SILENCE_MS_MAX: number = 20 * 60_000;
