import { opendir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { FolderStore } from '../../storage/objects/folder-store.js';
import { temporaryNameOf } from '../../storage/objects/object-names.js';
import { withPoolThread } from '../../storage/objects/pool-share.js';
import { parseStoreUrl } from '../../storage/objects/store-url.js';
import type { SinkWriter, Target } from '../ports.js';
import type { FolderSinkOptions } from './file-types.js';
import { FileWriter, markOfSink } from './file-writer.js';

export async function openFolder(target: Target<FolderSinkOptions>): Promise<SinkWriter> {
  const location = parseStoreUrl(target.url.href);
  if (typeof location === 'string' || location.engine !== 'file') throw new Error(`The folder cannot be opened: ${location}.`);
  const folder = await target.reach.folder(location.path);
  const closing = new AbortController();
  // The dot hides an unfinished file from shell patterns and query engines.
  const nameTemporary = (name: string): string => `.${temporaryNameOf(name)}`;
  const store = new FolderStore(folder, {}, { nameTemporary, isForGroup: target.options.readable_by === 'group' });
  const writer = new FileWriter(store, target, closing);
  let isSwept = false;
  return {
    takesRawPayloads: writer.takesRawPayloads,
    check: () => writer.check(),
    readMapping: () => writer.readMapping(),
    close: () => writer.close(),
    write: async (batch) => {
      const refusals = await writer.write(batch);
      // A folder that may be written but not listed keeps its leftovers, which is no reason to stop the sink.
      if (!isSwept) await withPoolThread(1, closing.signal, () => deleteLeftovers(folder, target.positionKey)).catch(() => undefined);
      isSwept = true;
      return refusals;
    },
  };
}

/** Deletes the unfinished files that crashes of this sink have left. */
async function deleteLeftovers(folder: string, positionKey: string): Promise<void> {
  const mark = `-${markOfSink(positionKey)}.`;
  for await (const { name } of await opendir(folder, { bufferSize: 1024 })) {
    if (name.startsWith('.') && name.endsWith('.tmp') && name.includes(mark)) await rm(join(folder, name), { force: true });
  }
}
