import nativePaths, { posix } from 'node:path';
import { BrokerError, ERROR_TABLE } from '../../../base/errors.js';
import type { Settings } from '../../../settings/schema.js';
import { WireViolation } from '../../../wire/violation.js';
import { type BackupHeader, type BaseReference, readArchive, readHeader } from './archive.js';
import { readManifestBody } from './frames.js';
import { Holdings } from './holdings.js';
import { decodeManifest, type Manifest } from './manifest.js';
import { withLocation } from './open-location.js';
import type { BackupLocation } from './ports.js';

/* An incremental backup is a link of a chain. Its header names the link before it, its base. */

const URL_PARTS = /^(\w+:\/\/[^/]*)(.*)$/s;

export interface Link {
  readonly name: string;
  readonly header: BackupHeader;
}

/** Works with one link, and adds its name to errors. @param code reports the errors of disks and stores. */
export async function withLink<Result>(
  name: string,
  settings: () => Settings,
  code: 'RMQ-1042' | 'RMQ-1043',
  use: (location: BackupLocation) => Promise<Result>,
): Promise<Result> {
  try {
    return await withLocation(name, settings, code, use);
  } catch (error) {
    if (!(error instanceof BrokerError) || name === '-' || (error.code !== 'RMQ-1044' && error.cause === undefined)) throw error;
    throw new BrokerError(error.code, `(${shownName(name)}: ${detailOf(error)})`, { cause: error, cure: error.cure });
  }
}

/** Reads the header of a link. @returns null if it is missing or is a pipe. */
export function linkAt(settings: () => Settings, name: string, code: 'RMQ-1042' | 'RMQ-1043'): Promise<Link | null> {
  return withLink(name, settings, code, async (location) =>
    (await location.exists()) ? { name, header: await readHeader(location.read()) } : null,
  );
}

export function describeBackup({ id, takenAtMs }: Pick<BaseReference, 'id' | 'takenAtMs'>): string {
  return `backup ${id} of ${new Date(takenAtMs).toISOString()}`;
}

/** The message of an error, without its code and title. */
export function detailOf({ code, message }: BrokerError): string {
  const detail = message.slice(`${code} ${ERROR_TABLE[code].title} `.length);
  return /^\((.*)\)$/s.exec(detail)?.[1] ?? message;
}

/** Leaves out the parts of a URL that could have credentials. */
export function shownName(name: string): string {
  return name.replace(/^(\w+:\/\/)(?:.*@)?([^?]*).*$/s, '$1$2');
}

export function absoluteName(name: string, paths: typeof posix = nativePaths): string {
  return name === '-' ? name : partsOf(shownName(name), paths).join('');
}

/** The name that an increment stores for its base. It is relative where possible, so that a chain can be moved as a whole. */
export function referenceTo(base: string, increment: string, paths: typeof posix = nativePaths): string {
  const [[baseStore, basePath], [store, path]] = [partsOf(base, paths), partsOf(increment, paths)];
  return base === '-' || increment === '-' || baseStore !== store
    ? absoluteName(base, paths)
    : posix.relative(posix.dirname(path), basePath);
}

/** Where the base of an increment may be. The content of a backup never makes a restore contact another store. */
export function placesOf(reference: string, increment: string, paths: typeof posix = nativePaths): string[] {
  if (reference === '-') return [];
  const [store, path] = partsOf(increment, paths);
  const names = URL_PARTS.test(reference) ? [posix.basename(reference)] : [reference, posix.basename(reference)];
  return [...new Set(names.map((name) => store + posix.resolve(posix.dirname(path), name)))];
}

/** The store of a file is empty, or on Windows its drive or share. Paths have forward slashes, because Linux restores the backup. */
function partsOf(name: string, paths: typeof posix): [store: string, path: string] {
  const url = URL_PARTS.exec(name);
  if (url !== null) return [url[1], posix.resolve('/', url[2])];
  const absolute = paths.resolve(name);
  const storeLength = paths.parse(absolute).root.length - 1;
  const portable = absolute.replaceAll(paths.sep, '/');
  return [portable.slice(0, storeLength), portable.slice(storeLength)];
}

/** Reads only the end of the backup if it can. A pipe, and a backup of the first format, are read whole. */
export async function readManifest(location: BackupLocation): Promise<Manifest> {
  const body = await readManifestBody(location.readTail);
  try {
    if (body !== null) return decodeManifest(body);
  } catch (error) {
    if (!(error instanceof WireViolation)) throw error; // Reading the whole backup says what is wrong with it.
  }
  const holdings = new Holdings(null);
  const { header, manifest } = await readArchive(location.read(), ({ header, content }) => {
    if (content.kind === 'header') holdings.beginPass(header.shape.groupLanes);
    else if (header.base === undefined) holdings.take(content);
  });
  return manifest ?? holdings.manifest(header);
}
