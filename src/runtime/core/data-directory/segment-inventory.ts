import { existsSync, linkSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { flushPath } from '../../../base/durable-file.js';
import { systemCodeOf } from '../../../base/errors.js';
import { SILENT_LOGGER } from '../../../base/logger.js';
import { isSealedFile } from '../../../storage/lmdb/file-check.js';
import { sizeOf } from '../../../storage/lmdb/files.js';
import { openLmdbStore } from '../../../storage/lmdb/lmdb-store.js';
import {
  AHEAD_FILE,
  DATA_FILE,
  dataName,
  QUARANTINE_FILE,
  quarantineName,
  SEGMENT_FILE,
  segmentName,
} from '../../../storage/lmdb/names.js';
import type { LmdbStoreOptions } from '../../../storage/lmdb/store-options.js';
import { type AppendDone, type SegmentId, type SegmentStore, StoreError, type WritableSegment } from '../../../storage/ports.js';

/*
  A segment that was deleted by mistake looks like one that retention removed. A member of a cluster tells them apart by its Raft log. A
  single node has none, so it lists the segment files of each lane in an inventory:

    lane-N/segment-9999999999.data    {"files":["segment-0000000001.mdb","segment-0000000001.data", ...]}

  The inventory may lack a file, but never names one that the broker has removed. A file is added once its name is durable, and the
  inventory is durably deleted before any removal. An inventory that is absent or torn proves nothing, so its content needs no flush.
  The store deletes a data file that has stayed empty, so such a file is added only once it has content.

  It is named like the data file of a segment that does not exist, because every version deletes such a file when it opens the store. So
  it does not outlive an older version, a member of a cluster or a split, none of which keeps it up to date.
*/

export const INVENTORY_FILE = 'segment-9999999999.data';
/** Only a long commit writes to a data file. The inventory looks at an empty one after each commit of this size, and once a second. */
const LONG_COMMIT_BYTES_MIN = 16 * 1024;
const LOOK_MS = 1000;
const INVENTORY = z.object({ files: z.array(z.string()) });

/** Compares a lane that is not open with its inventory. @returns the names of the missing files. */
export function findMissingFiles(directory: string): string[] {
  let listed: ReadonlySet<string>;
  let present: ReadonlySet<string>;
  try {
    listed = new Set(INVENTORY.parse(JSON.parse(readFileSync(join(directory, INVENTORY_FILE), 'utf8'))).files);
    present = new Set(readdirSync(directory));
  } catch {
    return [];
  }
  // `journal repair` sets segments aside without opening the store.
  const setAside = new Set([...present].filter((name) => QUARANTINE_FILE.test(name) && !listed.has(name)).map(segmentOf));
  const isSegmentFile = (name: string): boolean => SEGMENT_FILE.test(name) || DATA_FILE.test(name);
  return [...listed].filter((name) => isSegmentFile(name) && !present.has(name) && !setAside.has(segmentOf(name)));
}

/** Opens a lane of a single node, reports the files that are missing, and keeps its inventory from then on. @throws StoreError. */
export function openInventoriedStore(options: LmdbStoreOptions): SegmentStore {
  const { directory, log = SILENT_LOGGER } = options;
  const missingFiles = findMissingFiles(directory);
  for (const file of missingFiles)
    log.error('journal.segment-missing', 'a file of the journal is missing, and so are its records', {
      code: 'RMQ-1021',
      path: join(directory, file),
    });
  markLosses(directory, missingFiles);
  const store = openLmdbStore(options);
  const inventory = new Inventory(directory, store);
  const [create, reopen, remove] = [store.create.bind(store), store.reopen.bind(store), store.remove.bind(store)];
  const [quarantine, close] = [store.quarantine.bind(store), store.close.bind(store)];
  // The methods are replaced on the store itself, so that all its other members stay as they are.
  return Object.assign(store, {
    missingFiles,
    create: (id) => inventory.watch(create(id)),
    reopen: (id) => inventory.watch(reopen(id)),
    remove: (id) => {
      inventory.forget(id);
      remove(id);
    },
    quarantine: (id, why) => {
      inventory.forget(id);
      const rest = quarantine(id, why);
      inventory.addQuarantined();
      return rest === null ? null : inventory.watch(rest);
    },
    close: () => {
      inventory.close();
      return close();
    },
  } satisfies Partial<SegmentStore>);
}

/**
 * Leaves an empty file in place of each lost segment, named as if the segment had been set aside. The lane then does not reuse the offsets
 * of the lost records, and does not take their remote objects for orphans. @throws StoreError.
 */
function markLosses(directory: string, missingFiles: readonly string[]): void {
  if (missingFiles.length === 0) return;
  try {
    for (const id of new Set(missingFiles.map(segmentOf))) {
      const path = join(directory, segmentName(id));
      const isGone = missingFiles.includes(segmentName(id));
      // A segment knows which entries its data file had, except for the latest ones before a crash.
      if (!isGone && !(existsSync(join(directory, AHEAD_FILE)) && isUnsealed(path))) continue;
      const marker = join(directory, quarantineName(id, 'missing', Date.now()));
      // Opening the store deletes a data file whose segment is gone.
      if (isGone && existsSync(dataName(path))) linkSync(dataName(path), dataName(marker));
      writeFileSync(marker, '');
    }
    flushPath(directory);
  } catch (cause) {
    const code = systemCodeOf(cause);
    const fault = code === 'ENOSPC' || code === 'EDQUOT' ? 'disk-full' : 'io-error';
    throw new StoreError(fault, `cannot record that ${join(directory, missingFiles[0])} is missing: ${code}`, { cause });
  }
}

function isUnsealed(path: string): boolean {
  try {
    return !isSealedFile(path);
  } catch {
    return false; // The start sets an unreadable segment aside.
  }
}

function segmentOf(file: string): SegmentId {
  return Number(/\d+/.exec(file)?.[0]);
}

/** The inventory of an open store. */
class Inventory {
  readonly #directory: string;
  readonly #path: string;
  readonly #store: Pick<SegmentStore, 'flushRemoved'>;
  readonly #files = new Set<string>();
  /** The data files that were empty when they were last looked at. */
  readonly #emptyFiles = new Set<string>();
  readonly #looks = setInterval(() => this.#write(), LOOK_MS).unref();
  /** The inventory may be on the disk. */
  #isStored = false;
  #isCurrent = false;
  #isClosed = false;
  #rewrite: NodeJS.Immediate | undefined;

  constructor(directory: string, store: Pick<SegmentStore, 'flushRemoved'>) {
    this.#directory = directory;
    this.#path = join(directory, INVENTORY_FILE);
    this.#store = store;
    this.#addMatching([SEGMENT_FILE, DATA_FILE, QUARANTINE_FILE]);
    this.#write();
  }

  /** Lists the files of a segment that is open for writing, each before any record in it is acknowledged. @returns the segment. */
  watch(segment: WritableSegment): WritableSegment {
    const [file, dataFile] = filesOf(segment.id);
    this.#add(file);
    this.#add(dataFile);
    this.#write();
    const append = segment.append.bind(segment);
    segment.append = (entries, done, into) => {
      if (!this.#emptyFiles.has(dataFile) || entries.reduce((sum, { bytes }) => sum + bytes.length, 0) < LONG_COMMIT_BYTES_MIN) {
        append(entries, done, into);
        return;
      }
      const listAndFinish: AppendDone = (...outcome) => {
        this.#write();
        done(...outcome);
      };
      append(entries, listAndFinish, into);
    };
    return segment;
  }

  addQuarantined(): void {
    this.#addMatching([QUARANTINE_FILE]);
  }

  /** Call it before the files of a segment are removed. All removals of one turn share one flush. */
  forget(id: SegmentId): void {
    if (this.#isClosed) return;
    for (const name of filesOf(id)) {
      this.#files.delete(name);
      this.#emptyFiles.delete(name);
    }
    this.#isCurrent = false;
    clearImmediate(this.#rewrite);
    this.#rewrite = setImmediate(() => this.#write());
    if (!this.#isStored) return;
    try {
      rmSync(this.#path, { force: true });
      this.#isStored = !this.#store.flushRemoved();
    } catch {
      // The segment cannot be removed either, which the store reports.
    }
  }

  close(): void {
    clearImmediate(this.#rewrite);
    clearInterval(this.#looks);
    this.#write();
    this.#isClosed = true;
  }

  #add(name: string): void {
    const path = join(this.#directory, name);
    if (DATA_FILE.test(name) && sizeOf(path) === 0) {
      if (existsSync(path)) this.#emptyFiles.add(name);
      else this.#emptyFiles.delete(name);
      return;
    }
    this.#emptyFiles.delete(name);
    this.#isCurrent &&= this.#files.has(name);
    this.#files.add(name);
  }

  #addMatching(patterns: readonly RegExp[]): void {
    try {
      for (const name of readdirSync(this.#directory))
        if (name !== INVENTORY_FILE && patterns.some((pattern) => pattern.test(name))) this.#add(name);
    } catch {
      // Without a free descriptor, these files are not watched until the next start.
    }
  }

  #write(): void {
    if (this.#isClosed) return;
    for (const name of this.#emptyFiles) this.#add(name);
    if (this.#isCurrent || !this.#store.flushRemoved()) return;
    this.#isStored = true;
    try {
      writeFileSync(this.#path, JSON.stringify({ files: [...this.#files] }));
      this.#isCurrent = true;
    } catch {
      // A full disk must not stop the lane. The next look tries again.
    }
  }
}

function filesOf(id: SegmentId): string[] {
  return [segmentName(id), dataName(segmentName(id))];
}
