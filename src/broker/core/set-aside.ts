import { describeError } from '../../base/errors.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import type { ShardCore } from './shard-core.js';

/** What the journal keeps for clients, as the log names it. */
export type StoredKind = 'session' | 'will' | 'retained message' | 'delayed message' | 'range of records' | 'message between log groups';

type Reporting = Pick<ShardCore, 'counts' | 'log'>;

/**
 * Restores one stored item. Only here does a failed assertion not end the thread, because every replacement would read the same item and end
 * too. The item is logged and counted, and stays on the disk for a version that can read it.
 * @returns whether it was restored.
 */
export function takeUp(context: Reporting, kind: StoredKind, name: string, take: () => void): boolean {
  try {
    take();
    return true;
  } catch (error) {
    setAside(context, kind, name, describeError(error));
    return false;
  }
}

export function setAside({ counts, log }: Reporting, kind: StoredKind, name: string, why: unknown): void {
  counts[COUNT.setAside] += 1;
  log.error('stored.set-aside', `a ${kind} of the disk cannot be taken up again: it is set aside, and the rest goes on`, {
    kind,
    name: name.slice(0, NAME_SHOWN_MAX),
    why,
  });
}

/** A name may have 64 KiB. */
const NAME_SHOWN_MAX = 200;
