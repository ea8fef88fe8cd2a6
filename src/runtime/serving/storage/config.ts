import { readFileSync } from 'node:fs';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { strictPem } from '../../../base/pem-file.js';
import { environmentOfStore } from '../../../settings/parse.js';
import type { Settings } from '../../../settings/schema.js';
import type { RemoteSettings } from '../../../settings/storage-schema.js';
import type { ObjectStoreOptions } from '../../../storage/objects/ports.js';
import { faultOfStoreUrl } from '../../../storage/objects/store-url.js';
import type { StorageConfig } from './orders.js';

/** Derives the storage thread's configuration without contacting the store. Null without a URL. @throws BrokerError RMQ-1002. */
export function storageConfigOf({ storage: { remote }, journal }: Settings): StorageConfig | null {
  if (remote.url === '') return null;
  return {
    store: storeOptionsOf(remote),
    requestTimeoutMs: remote.request_timeout,
    cacheBytes: remote.cache_bytes,
    // The cache must never be the reason why publishes are refused.
    freeBytesMin: Math.max(remote.evict_below / 2, journal.free_space_min * 2),
  };
}

/** @throws BrokerError RMQ-1002. */
export function storeOptionsOf(remote: RemoteSettings): ObjectStoreOptions {
  const fault = faultOfStoreUrl(remote.url);
  if (fault !== null) throw new BrokerError('RMQ-1002', `(storage.remote.url: ${fault})`);
  return {
    url: remote.url,
    endpoint: remote.endpoint,
    region: remote.region,
    addressing: remote.addressing,
    serverSideEncryption: remote.server_side_encryption,
    kmsKeyId: remote.kms_key_id,
    proxy: remote.proxy,
    accessKeyId: remote.access_key_id,
    secretAccessKey: remote.secret_access_key,
    asksInstance: remote.instance_credentials,
    user: remote.user,
    token: remote.token,
    authorities: remote.ca_file === '' ? '' : readAuthorities(remote.ca_file),
    environment: environmentOfStore(),
  };
}

function readAuthorities(path: string): string {
  let text: string;
  try {
    text = strictPem(readFileSync(path), 'certificate');
  } catch (error) {
    throw new BrokerError('RMQ-1002', `(storage.remote.ca_file: cannot read ${path}: ${systemCodeOf(error)})`, { cause: error });
  }
  if (text.includes('-----BEGIN CERTIFICATE-----')) return text;
  throw new BrokerError('RMQ-1002', `(storage.remote.ca_file: ${path} has no certificate in PEM format)`);
}
