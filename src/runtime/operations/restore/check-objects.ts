import type { GroupCheckpoint } from '../../../journal/checkpoints/group-checkpoint.js';
import type { ObjectPage } from '../../../storage/objects/ports.js';
import { mibText } from '../../core/data-directory/free-space.js';
import { refusal, type Search } from './find-checkpoints.js';

const NAMES_SHOWN = 5;

/**
 * Lists the folders of the objects that the checkpoints name, and compares their lengths. It rejects with an ObjectError or with RMQ-1042.
 * @returns the names of the objects that are given up.
 */
export async function checkObjects({ remote, skipsMissing, warn }: Search, checkpoints: readonly GroupCheckpoint[]): Promise<Set<string>> {
  const missing = new Map(checkpoints.flatMap(({ objects }) => objects.map(({ name, bytes }) => [name, bytes] as const)));
  const folders = new Set(Array.from(missing.keys(), (name) => name.slice(0, name.lastIndexOf('/') + 1)));
  const others = { count: 0, bytes: 0 };
  for (const folder of folders) {
    let next: string | null = null;
    do {
      const page: ObjectPage = await remote.list(folder, next);
      for (const { name, bytes } of page.objects) {
        if (missing.get(name) === bytes) missing.delete(name);
        else if (!missing.has(name)) {
          others.count += 1;
          others.bytes += bytes;
        }
      }
      next = page.next;
    } while (next !== null);
  }
  if (others.count > 0)
    warn(
      `Objects that expired before the checkpoints, or were uploaded after them: ${others.count}, with ${mibText(others.bytes)}. ` +
        'They stay in the store, and are never read or deleted.',
    );
  if (missing.size === 0) return new Set();
  const names = [...missing.keys()];
  const shown = names.slice(0, NAMES_SHOWN).join(', ') + (names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '');
  if (!skipsMissing)
    throw refusal(
      `these objects are missing or have a wrong length: ${shown}`,
      'Put them back, or pass --skip-missing to give up their records',
    );
  warn(`The records of these missing objects are given up, which leaves gaps in their offsets: ${shown}.`);
  return new Set(names);
}
