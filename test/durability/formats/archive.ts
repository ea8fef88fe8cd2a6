import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync, gzipSync } from 'node:zlib';
import { pack, unpack } from 'msgpackr';

/** What a version stored, but for secrets and logs. */
const FOLDERS: readonly string[] = ['journal', 'metadata'];

const SHIFTED_CLOCK = fileURLToPath(new URL('../../../../test/durability/formats/shifted-clock.cjs', import.meta.url));
/** A time shortly after each archive was made. */
const MADE_AT: Readonly<Record<string, string>> = {
  'format-1.gz': '2026-12-20T11:24Z',
  'format-2.gz': '2026-12-20T11:24Z',
  'format-3.gz': '2026-12-20T11:24Z',
  'format-4.gz': '2026-12-20T21:05Z',
  'format-5.gz': '2026-12-20T21:05Z',
  'format-6.gz': '2026-12-21T02:20Z',
  'format-7.gz': '2026-12-25T21:31Z',
  'format-8.gz': '2026-12-26T03:40Z',
  'format-9.gz': '2026-12-26T14:54Z',
  'format-10.gz': '2026-12-27T04:19Z',
  'format-12.gz': '2026-12-28T05:46Z',
  'format-13.gz': '2026-12-28T19:30Z',
  'format-14.gz': '2026-12-29T03:51Z',
  'format-15.gz': '2026-12-29T17:01Z',
  'format-16.gz': '2026-12-31T12:18Z',
  'format-17.gz': '2026-12-31T18:44Z',
  'format-18.gz': '2027-01-01T04:01Z',
  'format-19.gz': '2027-01-01T09:43Z',
  'format-20.gz': '2027-01-02T06:36Z',
  'format-21.gz': '2027-01-02T18:55Z',
  'format-22.gz': '2027-01-05T19:05Z',
  'format-22-merged.gz': '2027-01-10T01:00Z',
};

/** Files of a data directory, whose broker does not run, as one file. */
export function packData(dataPath: string, moreFolders: readonly string[] = []): Uint8Array {
  const files: [path: string, bytes: Uint8Array][] = [];
  for (const folder of [...FOLDERS, ...moreFolders])
    for (const entry of readdirSync(join(dataPath, folder), { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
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

/**
 * The environment of a broker whose clock begins at the time of an archive. The sessions and records in the archives expire after seven days,
 * as they should. Nodes of one cluster must share one result.
 */
export function clockOf(name: string): Record<string, string> {
  assert.ok(name in MADE_AT, `MADE_AT does not say when ${name} was made`);
  const NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --require ${JSON.stringify(SHIFTED_CLOCK)}`;
  return { NODE_OPTIONS, CLOCK_SHIFT_MS: String(Date.parse(MADE_AT[name]) - Date.now()) };
}
