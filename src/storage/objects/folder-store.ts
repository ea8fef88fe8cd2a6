import { chmod, type FileHandle, link, mkdir, open, readdir, rename, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { slicesOf } from '../../base/byte-pieces.js';
import { describeError, systemCodeOf } from '../../base/errors.js';
import { assertFolderName, assertObjectName, isObjectName, temporaryNameOf } from './object-names.js';
import { withPoolThread } from './pool-share.js';
import { type ByteRange, ObjectError, type ObjectListing, type ObjectPage, type ObjectStore, type ObjectStoreOptions } from './ports.js';

/*
  The engine for file:///path: each object is a file below a folder, which is usually a network share.

  The root folder is never created. If it is absent, the share is probably not mounted, and every call fails with `no-bucket` instead of
  reporting an empty store. A system call cannot be interrupted, so the signal is checked between calls.

  Objects have messages and the hashes of passwords, so only their owner may read the files and folders below the root.
*/

const PIECE_BYTES = 1024 * 1024;
const PAGE_OBJECTS_MAX = 1000;
const POOL_THREADS_DEFAULT = 4;

export interface FolderOptions {
  readonly nameTemporary?: (name: string) => string;
  /** The group of a file in the root folder may read it too. */
  readonly isForGroup?: boolean;
}

export class FolderStore implements ObjectStore {
  readonly engine = 'file';
  readonly settleMs = 0;
  readonly #root: string;
  readonly #callsMax: number;
  readonly #isForGroup: boolean;
  readonly #temporaryNameOf: (name: string) => string;

  constructor(
    root: string,
    { UV_THREADPOOL_SIZE }: ObjectStoreOptions['environment'] = {},
    { nameTemporary = temporaryNameOf, isForGroup = false }: FolderOptions = {},
  ) {
    this.#root = root;
    this.#isForGroup = isForGroup;
    this.#temporaryNameOf = nameTemporary;
    this.#callsMax = Math.max(1, Math.floor((Number(UV_THREADPOOL_SIZE) || POOL_THREADS_DEFAULT) / 2));
  }

  async put(name: string, pieces: readonly Uint8Array[], signal: AbortSignal, onSent?: () => void): Promise<void> {
    await this.#write(name, pieces, rename, signal, onSent);
  }

  /** A hard link fails if its name is taken, also on NFS. */
  create(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<boolean> {
    return this.#write(name, [bytes], link, signal);
  }

  async get(name: string, range: ByteRange | null, take: (piece: Uint8Array) => void, signal: AbortSignal): Promise<void> {
    assertObjectName(name);
    await this.#attempt(`read ${name}`, signal, async () => {
      const file = await this.#unlessAbsent(open(join(this.#root, name), 'r'));
      if (file === null) throw new ObjectError('missing', `The object ${name} does not exist in ${this.#root}.`);
      await closeAfter(file, async () => {
        const end = range === null ? (await file.stat()).size : range.offset + range.length;
        for (let position = range?.offset ?? 0; position < end;) {
          signal.throwIfAborted();
          const piece = Buffer.allocUnsafeSlow(Math.min(PIECE_BYTES, end - position));
          const { bytesRead } = await file.read(piece, 0, piece.length, position);
          if (bytesRead === 0) throw new ObjectError('damaged', `The object ${name} ends before byte ${end}.`);
          take(piece.subarray(0, bytesRead));
          position += bytesRead;
        }
      });
    });
  }

  async head(name: string, signal: AbortSignal): Promise<ObjectListing | null> {
    assertObjectName(name);
    return this.#attempt(`look up ${name}`, signal, () => this.#listingOf(name));
  }

  async list(folder: string, next: string | null, signal: AbortSignal): Promise<ObjectPage> {
    assertFolderName(folder);
    return this.#attempt(`list ${folder}`, signal, async () => {
      const files = (await this.#unlessAbsent(readdir(join(this.#root, folder)))) ?? [];
      const rest = files.filter((file) => isObjectName(file) && (next === null || file > next)).sort();
      const page = rest.slice(0, PAGE_OBJECTS_MAX);
      const objects: ObjectListing[] = [];
      for (const file of page) {
        signal.throwIfAborted();
        const listing = await this.#listingOf(folder + file);
        if (listing !== null) objects.push(listing);
      }
      return { objects, next: rest.length > page.length ? page[page.length - 1] : null };
    });
  }

  async delete(name: string, signal: AbortSignal): Promise<void> {
    assertObjectName(name);
    await this.#attempt(`delete ${name}`, signal, () => this.#unlessAbsent(unlink(join(this.#root, name))));
  }

  async makePrivate(folder: string, signal: AbortSignal): Promise<void> {
    assertFolderName(folder);
    await this.#attempt(`change the mode of ${folder}`, signal, async () => {
      const path = join(this.#root, folder);
      const found = await this.#unlessAbsent(stat(path));
      if (found !== null && (found.mode & 0o077) !== 0) await chmod(path, found.mode & 0o7700);
    });
  }

  close(): void {
    // Each call closes the files that it opened.
  }

  /** @returns false if `publish` found the name taken. */
  async #write(
    name: string,
    pieces: readonly Uint8Array[],
    publish: (from: string, to: string) => Promise<void>,
    signal: AbortSignal,
    onSent?: () => void,
  ): Promise<boolean> {
    assertObjectName(name);
    return this.#attempt(`write ${name}`, signal, async () => {
      const path = join(this.#root, name);
      const temporary = join(this.#root, this.#temporaryNameOf(name));
      await this.#requireRoot();
      await this.#makeFoldersOf(name);
      let isPublished: boolean;
      try {
        const file = await open(temporary, 'wx', 0o600);
        await closeAfter(file, async () => {
          if (this.#isForGroup) await file.chmod(0o640); // The umask of a service usually excludes the group.
          for (const piece of slicesOf(pieces, PIECE_BYTES)) {
            await file.writeFile(piece, { signal });
            onSent?.();
          }
          await file.sync();
        });
        signal.throwIfAborted();
        isPublished = await unlessTaken(publish(temporary, path));
      } finally {
        await unlink(temporary).catch(() => undefined); // A rename has removed it already. Otherwise it is collected as an orphan.
      }
      // Another writer may have created a folder on the way without flushing it yet, so all of them are flushed.
      for (let folder = dirname(name); ; folder = dirname(folder)) {
        const handle = await open(join(this.#root, folder), 'r');
        await closeAfter(handle, () => handle.sync());
        if (folder === '.') return isPublished;
      }
    });
  }

  /** It creates one folder at a time, because a recursive mkdir would also create the root. */
  async #makeFoldersOf(name: string): Promise<void> {
    let path = this.#root;
    for (const folder of name.split('/').slice(0, -1)) {
      path = join(path, folder);
      await unlessTaken(mkdir(path, 0o700));
    }
  }

  async #listingOf(name: string): Promise<ObjectListing | null> {
    const found = await this.#unlessAbsent(stat(join(this.#root, name)));
    return found?.isFile() ? { name, bytes: found.size, modifiedMs: Math.floor(found.mtimeMs) } : null;
  }

  /** @returns null if the file is absent although the root folder is present. */
  async #unlessAbsent<Result>(call: Promise<Result>): Promise<Result | null> {
    try {
      return await call;
    } catch (error) {
      if (!isAbsence(error)) throw error;
      await this.#requireRoot();
      return null;
    }
  }

  async #requireRoot(): Promise<void> {
    try {
      if ((await stat(this.#root)).isDirectory()) return;
    } catch (error) {
      if (!isAbsence(error)) throw error;
    }
    throw new ObjectError('no-bucket', `The folder ${this.#root} does not exist. Create it, or mount its file system.`);
  }

  async #attempt<Result>(action: string, signal: AbortSignal, work: () => Promise<Result>): Promise<Result> {
    try {
      return await withPoolThread(this.#callsMax, signal, work);
    } catch (cause) {
      if (cause instanceof ObjectError) throw cause;
      const failure = `Could not ${action} in ${this.#root}`;
      if (signal.aborted) throw new ObjectError('timeout', `${failure} in time.`, { cause });
      const fault = ['EACCES', 'EPERM', 'EROFS'].includes(systemCodeOf(cause)) ? 'denied' : 'unavailable';
      throw new ObjectError(fault, `${failure}: ${describeError(cause)}.`, { cause });
    }
  }
}

async function closeAfter(file: FileHandle, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } finally {
    await file.close();
  }
}

/** @returns false if the call failed because the name exists. */
async function unlessTaken(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if (systemCodeOf(error) === 'EEXIST') return false;
    throw error;
  }
}

function isAbsence(error: unknown): boolean {
  return systemCodeOf(error) === 'ENOENT' || systemCodeOf(error) === 'ENOTDIR';
}
