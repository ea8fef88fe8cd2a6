import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { systemCodeOf } from '../../../../base/errors.js';
import { INPUT_BYTES_MAX, inputError, isDirectory, namesIn, readBytes } from '../input-files.js';

const META = 'META.hocon';
const BLOCK_BYTES = 512;
const EXPORT_AGAIN = 'Use the archive that `emqx ctl data export` writes in EMQX 5.1 or later';

/** Returns the files of an export by their paths in it, such as `mnesia/emqx_acl`. Nothing is unpacked to the disk. */
export function readExport(path: string): ReadonlyMap<string, Buffer> {
  const files = isDirectory(path) ? readDirectory(path) : readTar(unzipped(path), path);
  const roots = [...files.keys()].filter((name) => name.split('/').at(-1) === META).map((name) => name.slice(0, -META.length));
  if (roots.length !== 1) throw inputError(path, `an export of EMQX has one ${META}, but this has ${roots.length}`, EXPORT_AGAIN);
  const [root] = roots;
  return new Map([...files].filter(([name]) => name.startsWith(root)).map(([name, bytes]) => [name.slice(root.length), bytes]));
}

function readDirectory(path: string): Map<string, Buffer> {
  const tables = existsSync(join(path, 'mnesia')) ? namesIn(join(path, 'mnesia')).map((name) => `mnesia/${name}`) : [];
  const names = [META, 'cluster.hocon', ...tables].filter((name) => existsSync(join(path, name)));
  return new Map(names.map((name) => [name, readBytes(join(path, name))]));
}

/** Some browsers unzip a download, so a plain tar file is accepted too. */
function unzipped(path: string): Buffer {
  const bytes = readBytes(path);
  if (/^\s*[{[]/.test(bytes.toString('utf8', 0, 16))) throw inputError(path, 'the file is JSON, as EMQX 4 exports it', EXPORT_AGAIN);
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return bytes;
  try {
    return gunzipSync(bytes, { maxOutputLength: INPUT_BYTES_MAX });
  } catch (error) {
    if (systemCodeOf(error) !== 'ERR_BUFFER_TOO_LARGE') throw inputError(path, 'the archive is damaged or incomplete', EXPORT_AGAIN);
    throw inputError(path, `the archive holds more than ${INPUT_BYTES_MAX} bytes`, 'Unpack it, and remove the table of retained messages');
  }
}

/** Reads the regular files of a POSIX ustar archive, which ends with a block of zeros. */
function readTar(bytes: Buffer, path: string): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  for (let at = 0; bytes[at] !== 0;) {
    const field = (offset: number, length: number): string => bytes.toString('utf8', at + offset, at + offset + length).split('\0')[0];
    const size = Number.parseInt(field(124, 12), 8);
    const start = at + BLOCK_BYTES;
    if (field(257, 5) !== 'ustar' || !(size >= 0 && start + size <= bytes.length))
      throw inputError(path, at === 0 ? 'the file is not a tar archive' : `the archive is damaged at byte ${at}`, EXPORT_AGAIN);
    const type = field(156, 1);
    const content = bytes.subarray(start, start + size);
    // A table whose name is cut off would be overlooked.
    if (type === 'L' || (type === 'x' && content.includes(' path=')))
      throw inputError(path, 'the archive has extended file names', 'Unpack it first');
    if (type === '0' || type === '') files.set(join(field(345, 155), field(0, 100)), content);
    at = start + Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
  }
  return files;
}
