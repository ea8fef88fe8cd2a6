import { join } from 'node:path';
import { AppliedState } from '../../raft/driver/applied-state.js';
import { contentOf } from '../../storage/lmdb/checked-value.js';
import { LmdbFile } from '../../storage/lmdb/file-check.js';
import { TABLE_FILE } from '../../storage/lmdb/names.js';
import { MemoryDisk } from '../../storage/memory-disk.js';
import { openMemoryStore } from '../../storage/memory-store.js';
import { Catalogue } from '../catalogue/catalogue.js';
import type { CatalogueReader } from '../ports.js';
import { MetadataStore } from './metadata-store.js';

/**
 * Reads the catalogue from the metadata directory of a stopped node, and writes nothing there. It applies the whole log, also entries
 * that the node did not yet know to be committed. @throws Error if the directory is missing, damaged or of a newer version.
 */
export function readStoredCatalogue(directory: string): CatalogueReader {
  const disk = new MemoryDisk();
  const file = new LmdbFile(join(directory, TABLE_FILE), 'table');
  try {
    file.check();
    file.walk((node) => {
      disk.table.set(Uint8Array.from(node.key), Uint8Array.from(contentOf(node.value())));
      return true;
    });
  } finally {
    file.close();
  }
  const log = new MetadataStore(openMemoryStore(disk)).openLog();
  const catalogue = new Catalogue({ onDelta: () => {} });
  new AppliedState(log, catalogue).restore();
  for (let index = log.snapshotIndex + 1; index <= log.lastIndex; index += 1)
    for (const entry of log.entries(index, index + 1, Number.POSITIVE_INFINITY) ?? []) if (entry.type === 'normal') catalogue.apply(entry);
  return catalogue.reader;
}
