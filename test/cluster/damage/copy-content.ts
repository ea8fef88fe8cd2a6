import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { checkEntry } from '../../../src/journal/log/entry.js';
import { checksum } from '../../../src/storage/checksum.js';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import type { BrokerNode } from '../faults/broker-node.js';

const EVERYTHING = new Uint8Array(0);

/** Lists the entries, footers and rows of a running node's copy of a lane, with their checksums. It may throw while the copy changes. */
export async function contentOfCopy({ dataPath }: BrokerNode, lane: number): Promise<string[]> {
  const directory = `${dataPath}-scratch`;
  rmSync(directory, { recursive: true, force: true });
  const filter = (path: string): boolean => !/^raft$|^quarantine|-lock$/.test(basename(path));
  cpSync(join(dataPath, 'journal', `lane-${lane}`), directory, { recursive: true, filter });
  const store = openLmdbStore({
    directory,
    flushDeadlineMs: 60_000,
    isEntry: ({ group, index, bytes }) => checkEntry(bytes, group, index) === null,
  });
  const lines: string[] = [];
  const add = (name: string, bytes: Uint8Array): boolean => lines.push(`${name}: ${checksum(bytes, 0, bytes.length)}`) > 0;
  try {
    store.table.scan(EVERYTHING, (key, value) => add(`row ${key.join('.')}`, value));
    for (const { id } of store.list().filter(({ isQuarantined }) => !isQuarantined)) {
      const segment = store.open(id);
      segment.scan((group, index, bytes) => add(`segment ${id}, entry ${group}/${index}`, bytes));
      segment.scanFooters(EVERYTHING, (key, value) => add(`segment ${id}, footer ${key.join('.')}`, value));
    }
    return lines;
  } finally {
    await store.close();
  }
}
