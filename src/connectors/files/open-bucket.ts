import { openObjectStore } from '../../storage/objects/open-store.js';
import { dialThrough } from '../http/dial.js';
import type { SinkWriter, Target } from '../ports.js';
import type { S3Options } from './file-types.js';
import { FileWriter } from './file-writer.js';

export async function openBucket(target: Target<S3Options>): Promise<SinkWriter> {
  const { url, options, reach } = target;
  const isAmbient = options.credentials !== 'keys';
  const accessKeyId = options.access_key_id.trim();
  const secretAccessKey = options.secret_access_key.trim();
  if (isAmbient && reach.isRestricted) throw new Error("A tenant's sink cannot use the node's credentials. Give it keys of its own.");
  if (!isAmbient && (accessKeyId === '' || secretAccessKey === '')) {
    throw new Error('The sink needs the option access_key_id and the secret secret_access_key.');
  }
  const closing = new AbortController();
  const store = await openObjectStore({
    url: url.href,
    endpoint: options.endpoint,
    region: options.region,
    addressing: options.addressing,
    serverSideEncryption: options.server_side_encryption,
    kmsKeyId: options.kms_key_id.trim(),
    accessKeyId,
    secretAccessKey,
    asksInstance: options.credentials === 'instance',
    environment: isAmbient ? (await import('../../settings/parse.js')).environmentOfStore() : {},
    user: '',
    token: '',
    authorities: '',
    dial: dialThrough(reach, options, closing.signal),
  });
  return new FileWriter(store, target, closing);
}
