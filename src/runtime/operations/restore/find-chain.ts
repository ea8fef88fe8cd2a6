import type { BackupProgress, BackupRestoreRequest } from '../../../admin/backup-report.js';
import type { Settings } from '../../../settings/schema.js';
import { type Archive, type BackupHeader, type BaseReference, readArchive } from '../backup/archive.js';
import { damaged } from '../backup/frames.js';
import { describeBackup, type Link, linkAt, placesOf, withLink } from '../backup/links.js';
import { LINKS_MAX } from '../backup/manifest.js';

const NAME_IT = 'Put that backup there, or say where it is with --base. Nothing was changed';

/** Follows the headers from an increment back to its full backup. @returns the links, oldest first. @throws BrokerError. */
export async function findChain(settings: Settings, { location, bases }: BackupRestoreRequest, header: BackupHeader): Promise<Link[]> {
  const given: Link[] = [];
  for (const name of bases) {
    const link = await linkAt(() => settings, name, 'RMQ-1042');
    if (link === null) throw damaged(`${name}, which --base names, is missing or is a pipe`, 'Name a file, or a folder of an object store');
    given.push(link);
  }
  const chain: Link[] = [{ name: location, header }];
  for (let base = header.base; base !== undefined; base = chain[0].header.base) {
    if (chain.length >= LINKS_MAX) throw damaged(`the chain of ${location} has more than ${LINKS_MAX} links`);
    const { id } = base;
    chain.unshift(given.find((link) => link.header.id === id) ?? (await findBase(settings, chain[0], base)));
  }
  const stray = given.find((link) => !chain.some((known) => known.header.id === link.header.id));
  if (stray !== undefined) throw damaged(`${stray.name} is not in the chain of ${location}`, 'Leave out that --base');
  return chain;
}

/** Reads and checks every link. @returns the last, with the bytes of all. @throws BrokerError. */
export async function verifyChain(settings: Settings, chain: readonly Link[], onProgress: BackupProgress): Promise<Archive> {
  const expectedBytes = chain.reduce((sum, { header }) => sum + header.expectedBytes, 0);
  return await readChain(settings, chain, ({ bytes }) => onProgress('verifying', bytes, expectedBytes));
}

/** Visits the frames of all links in order. Bytes are counted from the start of the chain. */
export async function readChain(settings: Settings, chain: readonly Link[], visit: Parameters<typeof readArchive>[1]): Promise<Archive> {
  const read = async ({ name, header }: Link, bytesBefore: number): Promise<Archive> => {
    const archive = await withLink(
      name,
      () => settings,
      'RMQ-1042',
      (location) =>
        readArchive(location.read(), (item) => {
          if (item.header.id !== header.id) throw damaged('it was replaced during the restore');
          return visit({ ...item, bytes: bytesBefore + item.bytes });
        }),
    );
    return { ...archive, bytes: bytesBefore + archive.bytes };
  };
  let last = await read(chain[0], 0);
  for (const link of chain.slice(1)) last = await read(link, last.bytes);
  return last;
}

async function findBase(settings: Settings, increment: Link, base: BaseReference): Promise<Link> {
  const places = placesOf(base.name, increment.name);
  let wrong: Link | null = null;
  for (const name of places) {
    const link = await linkAt(() => settings, name, 'RMQ-1042');
    if (link?.header.id === base.id) return link;
    if (link?.header.id !== increment.header.id) wrong ??= link;
  }
  const need = `${increment.name} builds on ${describeBackup(base)}`;
  if (wrong !== null) throw damaged(`${wrong.name} is the wrong link: it is ${describeBackup(wrong.header)}, but ${need}`, NAME_IT);
  const origin = base.name.includes('://') ? `, which was at ${base.name}` : '';
  throw damaged(`${places[0] ?? 'a link that was read from a pipe'} is missing: ${need}${origin}`, NAME_IT);
}
