import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { pack, unpack } from 'msgpackr';

/** What a version stored, but for secrets and logs. */
const FOLDERS: readonly string[] = ['journal', 'metadata'];

/** Files of a data directory, whose broker does not run, as one file. */
export function packData(dataPath: string, moreFolders: readonly string[] = []): Uint8Array {
  const files: [path: string, bytes: Uint8Array][] = [];
  for (const folder of [...FOLDERS, ...moreFolders])
    for (const entry of readdirSync(join(dataPath, folder), { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath ?? entry.path, entry.name); // Node 20.12 and later, and before.
      if (entry.isFile() && !entry.name.endsWith('-lock')) files.push([relative(dataPath, path), readFileSync(path)]);
    }
  return gzipSync(pack(files), { level: 9 });
}

export function unpackData(archive: Uint8Array, dataPath: string): void {
  const files: readonly (readonly [path: string, bytes: Uint8Array])[] = unpack(gunzipSync(archive));
  for (const [path, bytes] of files) {
    mkdirSync(dirname(join(dataPath, path)), { recursive: true });
    writeFileSync(join(dataPath, path), bytes);
  }
}
