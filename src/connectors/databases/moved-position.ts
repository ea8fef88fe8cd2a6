import { Unavailable } from '../ports.js';

/** The error of a writer whose batch expects another version of the position than its target has. */
export function movedPosition(): Unavailable {
  return new Unavailable('The position in the target has changed, so the batch was not written. The sink reads the position again.');
}
