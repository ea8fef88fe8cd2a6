import { BrokerError } from '../../../base/errors.js';
import type { Settings } from '../../../settings/schema.js';
import type { BaseReference } from './archive.js';
import { describeBackup, detailOf, type Link, linkAt, placesOf, shownName } from './links.js';

const TAKE_FULL = 'Take a full backup, or put the right link back';

/**
 * Follows the headers from the base of a new increment back to its full backup, as a restore will. A link that is not at hand may have
 * been moved to an archive, so the caller decides about it.
 * @param chain the ids of all links up to the base, oldest first.
 * @returns why the search ended early, or null. @throws BrokerError RMQ-1043 if a link was replaced or has a damaged header.
 */
export async function checkChain(settings: () => Settings, base: string, chain: readonly string[]): Promise<string | null> {
  if (chain.length === 1) return null;
  try {
    let link = await linkAt(settings, base, 'RMQ-1043');
    if (link === null) return 'the base came from a pipe';
    for (let links = 1; links < chain.length && link.header.base !== undefined; links += 1) {
      const found: Link | string = await findEarlier(settings, link, link.header.base);
      if (typeof found === 'string') return found;
      link = found;
    }
    return null;
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    if (error.code === 'RMQ-1044')
      throw new BrokerError('RMQ-1043', `(a link of the chain is damaged: ${detailOf(error)})`, { cause: error, cure: TAKE_FULL });
    // Errors of disks and stores have a cause. A store refuses to read objects that it has moved to cold storage, for example.
    if (error.cause === undefined) throw error;
    return detailOf(error);
  }
}

/** @returns the link before the increment, or the reason why it is not at hand. */
async function findEarlier(settings: () => Settings, increment: Link, base: BaseReference): Promise<Link | string> {
  const places = placesOf(base.name, increment.name);
  const need = `${shownName(increment.name)} builds on ${describeBackup(base)}`;
  if (places.length === 0) return `${need}, which was read from a pipe`;
  let replacement: Link | null = null;
  for (const name of places) {
    const link = await linkAt(settings, name, 'RMQ-1043');
    if (link?.header.id === base.id) return link;
    // The other places are guesses, where an unrelated backup may have the same name.
    if (name === places[0] && !/^\w+:\//.test(base.name) && link?.header.id !== increment.header.id) replacement = link;
  }
  if (replacement === null) return `${need}, which is not at ${shownName(places[0])}`;
  const found = `${shownName(replacement.name)} is now ${describeBackup(replacement.header)}`;
  throw new BrokerError('RMQ-1043', `(the chain cannot be restored: ${need}, but ${found})`, { cure: TAKE_FULL });
}
