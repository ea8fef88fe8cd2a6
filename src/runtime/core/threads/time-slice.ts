import { loadNative } from '../../../native/binding.js';

/** The shortest time slice that Linux allows. */
const SHORT_NS = 100_000;
const DEFAULT_NS = 0;

let isShortNow = false;
let native: ReturnType<typeof loadNative> | undefined;

/**
 * Chooses the time slice of the calling thread. Its share of a busy machine stays the same. With a short slice, it takes a core from other
 * threads sooner when it wakes, and yields it sooner to them. Linux before 6.12 ignores the choice.
 */
export function chooseTimeSlice(isShort: boolean): void {
  if (isShort === isShortNow) return;
  isShortNow = isShort;
  native ??= loadNative();
  if (!('unavailable' in native)) native.setThreadSlice(isShort ? SHORT_NS : DEFAULT_NS);
}
