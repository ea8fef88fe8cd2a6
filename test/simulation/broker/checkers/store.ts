import { type History, NEVER } from '../history.js';
import { DELETE_GRACE_MS, ORPHAN_GRACE_MS } from '../machine/settings.js';
import type { ObjectLife } from '../store/store-history.js';
import type { Finding } from './finding.js';

/** The broker counts in whole milliseconds. */
const ROUNDING_MS = 1;

/**
 * The committed manifests and the store agree. No name is written twice, a manifest names only verified objects, only what it names is evicted,
 * and an object is deleted only after a committed row has given it up and its grace period has passed. In the end nothing else is in the store.
 */
export function checkStore({ store: { objects, evictions, undone } }: History): Finding[] {
  const findingOf = (kind: string, text: string, toMs: number = NEVER): Finding => ({ kind: `store: ${kind}`, text, fromMs: 0, toMs });
  return [
    ...[...objects.values()].flatMap((life) =>
      [...faultsOf(life), ...faultsOfReferences(life)].map((kind) => findingOf(kind, JSON.stringify(life))),
    ),
    ...evictions
      .filter(({ offset, uploadedTo }) => offset > uploadedTo)
      .map((row) => findingOf('evicted records are in no manifest', JSON.stringify(row), row.atMs)),
    ...undone.map(([kind, text]) => findingOf(kind, text)),
  ];
}

function faultsOf({ name, uploads, storedMs, deletedMs, verifiedChecksum, namedChecksum, isNamed, givenUp }: ObjectLife): string[] {
  const faults: string[] = [];
  if (uploads > 1) faults.push('name is written twice');
  if (namedChecksum !== null && namedChecksum !== verifiedChecksum) faults.push('manifest names an unverified object');
  if (!name.startsWith('parts/') || storedMs === null || deletedMs === null) return faults;
  if (isNamed || (namedChecksum !== null && givenUp === 'orphan')) faults.push('object of a manifest is deleted');
  else if (givenUp === null) faults.push('object is deleted without a committed row');
  else if (deletedMs + ROUNDING_MS < (givenUp === 'orphan' ? storedMs + ORPHAN_GRACE_MS : givenUp + DELETE_GRACE_MS))
    faults.push('object is deleted within its grace');
  return faults;
}

/** The log refers only to verified objects of direct streams, and those stay until their records are gathered or have expired. */
function faultsOfReferences({ deletedMs, verifiedChecksum, references, releasedMs }: ObjectLife): string[] {
  if (references === 0 && releasedMs === null) return [];
  if (verifiedChecksum === null) return ['log refers to an unverified object'];
  const neededToMs = references > 0 ? NEVER : (releasedMs ?? 0);
  return deletedMs !== null && deletedMs < neededToMs ? ['object is deleted while the log refers to it'] : [];
}
