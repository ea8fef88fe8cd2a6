import type { JournalView } from '../../../journal/ports.js';

/**
 * Whether a message from an outbox can be appended now.
 * @param usesReserve it may use the space that `journal.free_space_min` keeps free. Wills do: their rows in the outbox take as much, and
 * subscribers must hear of a lost client while the disk is full, too.
 */
export function mayAppend(journal: JournalView, usesReserve: boolean): boolean {
  return journal.state === 'writable' || (usesReserve && journal.hasReserve);
}
