import { ObjectError, type ObjectStore, type ObjectStoreOptions } from './ports.js';
import { parseStoreUrl } from './store-url.js';

/**
 * Loads the engine that the URL names. It sends no request, so it succeeds while the store is down.
 * It rejects with `not-configured` if the options cannot be used.
 */
export async function openObjectStore(options: ObjectStoreOptions): Promise<ObjectStore> {
  const location = parseStoreUrl(options.url);
  if (typeof location === 'string') throw new ObjectError('not-configured', `The store cannot be opened: ${location}.`);
  switch (location.engine) {
    case 'file':
      return new (await import('./folder-store.js')).FolderStore(location.path, options.environment);
    case 's3':
      return new (await import('./s3/s3-store.js')).S3Store(location, options);
    case 'webhdfs':
      return new (await import('./webhdfs/webhdfs-store.js')).WebHdfsStore(location, options);
  }
}
