import { existsSync } from 'node:fs';
import { join, normalize } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { extract } from 'tar-stream';
import { describeError, systemCodeOf } from '../../../../base/errors.js';
import { INPUT_BYTES_MAX, inputError, isDirectory, namesIn, readBytes } from '../input-files.js';

const META = 'META.hocon';
/** A tar archive ends with two blocks of zeros. */
const END_MARK = Buffer.alloc(1024);
const EXPORT_AGAIN = 'Use the archive that `emqx ctl data export` writes in EMQX 5.1 or later';

/** Returns the files of an export by their paths in it, such as `mnesia/emqx_acl`. Nothing is unpacked to the disk. */
export async function readExport(path: string): Promise<ReadonlyMap<string, Buffer>> {
  const files = isDirectory(path) ? readDirectory(path) : await readTar(unzipped(path), path);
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

/** Returns the regular files of an archive. */
async function readTar(bytes: Buffer, path: string): Promise<Map<string, Buffer>> {
  // The library accepts an archive that is cut off between two files, in which a table would be overlooked.
  if (!bytes.subarray(-END_MARK.length).equals(END_MARK)) throw inputError(path, 'the file is not a complete tar archive', EXPORT_AGAIN);
  const files = new Map<string, Buffer>();
  const archive = extract();
  archive.end(bytes);
  try {
    for await (const entry of archive) {
      const content = await buffer(entry);
      if (entry.header.type === 'file') files.set(normalize(entry.header.name), content);
    }
  } catch (error) {
    throw inputError(path, `the archive is damaged: ${describeError(error)}`, EXPORT_AGAIN);
  }
  return files;
}
