import { z } from 'zod';
import { type BrokerApi, entryPath } from './broker-api.js';
import { fingerprint } from './fingerprint.js';
import { nullIfAbsent } from './http-error.js';
import { nameInBroker, type Stream } from './resources.js';

const STREAM = z.object({ partitions: z.int(), storage: z.string(), filters: z.array(z.string()), settings: z.unknown() });

/** Creates the stream or sets the fields that the spec names. @returns the new `status.applied`. */
export async function applyStream(api: BrokerApi, stream: Stream): Promise<string> {
  const { cluster: _cluster, deletionPolicy: _policy, name: _name, storage, ...fields } = stream.spec;
  const name = nameInBroker(stream);
  const path = entryPath('streams', fields.tenant, name);
  const found = await api('GET', path).then(STREAM.parse, nullIfAbsent);
  if (fingerprint(fields, found) === stream.status?.applied) return stream.status.applied;
  const settings = Object.fromEntries(Object.entries(fields).map(([key, value]) => [key.replace(/[A-Z]/g, '_$&').toLowerCase(), value]));
  if (found === null) await api('POST', '/api/v1/streams', { name, storage, ...(storage === 'memory' && { flush: 'none' }), ...settings });
  else if (found.storage !== storage) throw new Error(`the stream exists with the storage ${found.storage}, which cannot be changed`);
  else await api('PUT', path, settings);
  return fingerprint(fields, STREAM.parse(await api('GET', path)));
}

export async function deleteStream(api: BrokerApi, stream: Stream): Promise<void> {
  await api('DELETE', entryPath('streams', stream.spec.tenant, nameInBroker(stream))).catch(nullIfAbsent);
}
