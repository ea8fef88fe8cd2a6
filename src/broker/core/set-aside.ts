import { describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { COUNT } from '../../telemetry/metrics/slots.js';

/** What the journal keeps for clients, as the log names it. */
export type StoredKind = 'session' | 'will' | 'retained message' | 'delayed message' | 'range of records' | 'message between log groups';

interface Witness {
  readonly counts: Float64Array;
  readonly log: Logger;
}

/**
 * Takes up one thing that an earlier process stored. This is the one place where an assertion does not end the thread: each new shard would read the
 * same and end too, and nobody would be served any more. What fails is named and counted, and stays on the disk for a version that can read it.
 * @returns whether it was taken up.
 */
export function takeUp(context: Witness, kind: StoredKind, name: string, take: () => void): boolean {
  try {
    take();
    return true;
  } catch (error) {
    setAside(context, kind, name, describeError(error));
    return false;
  }
}

export function setAside({ counts, log }: Witness, kind: StoredKind, name: string, why: unknown): void {
  counts[COUNT.setAside] += 1;
  log.error('stored.set-aside', `a ${kind} of the disk cannot be taken up again: it is set aside, and the rest goes on`, {
    kind,
    name: name.slice(0, NAME_SHOWN_MAX),
    why,
  });
}

/** A name may have 64 KiB. */
const NAME_SHOWN_MAX = 200;
