import { WireViolation } from '../../../wire/violation.js';

/*
  The budget of one request and of its response. A frame of a few megabytes can name millions of topics or partitions, and each of them costs far more
  time and memory than its bytes. The reader therefore adds up a cost before it allocates anything:

    list element, tagged field    1
    text                          1 for each 128 bytes
    element below a long name     1 for each 512 bytes of that name, since keys and responses repeat the name for each element
    text of 16 KiB or more        4,096: V8 hashes such strings by their length alone, which makes a Map of many of them quadratic
*/

/** Admits a request that names 100,000 topics or partitions. */
export const REQUEST_COST_MAX: number = 2 ** 17;
/** A request above this cost takes several turns. */
export const LARGE_REQUEST_COST = 2048;
export const TEXT_BYTES_PER_COST = 128;
export const NAME_BYTES_PER_COST = 512;
/** Somewhat below V8's 16,384 characters, since keys join several names. */
export const LONG_TEXT_BYTES = 16_000;
export const LONG_TEXT_COST = 4096;

export const RESPONSE_ELEMENTS_MAX: number = 2 ** 19;
/** Limits the bytes that are encoded for one response; records that are sent from the journal's memory do not count. */
export const RESPONSE_BYTES_MAX: number = 64 * 2 ** 20;

/** A request or its response is over the budget. The connection is closed, and the reason is logged. */
export class BudgetExceeded extends WireViolation {}
