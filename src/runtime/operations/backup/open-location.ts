import { BrokerError } from '../../../base/errors.js';
import type { Settings } from '../../../settings/schema.js';
import { ObjectError } from '../../../storage/objects/ports.js';
import { faultOfStoreUrl } from '../../../storage/objects/store-url.js';
import { StoreError } from '../../../storage/ports.js';
import { fileLocation } from './file-location.js';
import type { BackupLocation } from './ports.js';
import { StoreClient } from './store-client.js';
import { storeLocation } from './store-location.js';

const STANDARD_STREAMS: BackupLocation = {
  read: () => process.stdin,
  exists: async () => false,
  readTail: async () => null,
  create: async () => {
    if (process.stdout.isTTY)
      throw new BrokerError('RMQ-1043', '(standard output is a terminal)', { cure: 'Redirect it, and run docker or kubectl without -t' });
    return {
      write: (pieces) =>
        new Promise((resolve, reject) => process.stdout.write(Buffer.concat(pieces), (error) => (error ? reject(error) : resolve()))),
      finish: async () => null,
      publish: async () => {},
      discard: async () => {},
    };
  },
  close: () => {},
};

/**
 * Works with the backup at a path, at the URL of a folder in an object store, or with `-` on the standard streams.
 * @param settings have the endpoint and the credentials for a URL. @param code reports the errors of disks and stores.
 */
export function withLocation<Result>(
  name: string,
  settings: () => Settings,
  code: 'RMQ-1042' | 'RMQ-1043',
  use: (location: BackupLocation) => Promise<Result>,
): Promise<Result> {
  return withSystemErrors(code, async () => {
    const location = await openLocation(name, settings);
    return await use(location).finally(() => location.close());
  });
}

/** Reports the errors of disks and stores with this code. */
export async function withSystemErrors<Result>(code: 'RMQ-1042' | 'RMQ-1043', work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof ObjectError || error instanceof StoreError || (error instanceof Error && 'syscall' in error))
      throw new BrokerError(code, `(${error.message})`, { cause: error });
    throw error;
  }
}

async function openLocation(name: string, settings: () => Settings): Promise<BackupLocation> {
  if (name === '-') return STANDARD_STREAMS;
  if (!/^\w+:\/\//.test(name)) return fileLocation(name);
  const fault = faultOfStoreUrl(name);
  if (fault !== null) throw new ObjectError('not-configured', fault);
  return storeLocation(await StoreClient.open({ ...settings().storage.remote, url: name }));
}
