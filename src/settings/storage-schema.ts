import * as z from 'zod';
import { DAY, duration, file, MIB, SECOND, secretFile, size } from './forms.js';
import type { Infer } from './infer.js';
import { mayHaveSecret } from './secrets.js';

/* Settings of the remote store that tiered streams use. Durations are milliseconds, sizes bytes. */

const MINUTE = 60 * SECOND;
const GIB = 1024 * MIB;

function text(meaning: string): z.ZodDefault<z.ZodString> {
  return z.string().default('').describe(meaning);
}

const REMOTE_SCHEMA = z.strictObject({
  url: text('Store for the history of tiered streams (s3://bucket/prefix, webhdfs://host:port/path or file:///path); empty: none'),
  endpoint: text('Address of an S3-compatible server, such as https://s3.example.com; empty: AWS'),
  region: text('Region of the S3 bucket; empty: taken from AWS_REGION, or us-east-1'),
  addressing: z
    .enum(['auto', 'path', 'virtual'])
    .default('auto')
    .describe('Whether the S3 bucket is named in the path or in the host name (virtual); auto: as the store demands'),
  server_side_encryption: z
    .enum(['none', 'AES256', 'aws:kms', 'aws:kms:dsse'])
    .default('none')
    .describe("Encryption that each upload asks of S3; none: the bucket's default"),
  kms_key_id: text('ID or ARN of the KMS key for server_side_encryption; empty: the key that AWS manages'),
  proxy: text('HTTP proxy for S3 and HDFS, such as http://proxy.example.com:3128, with an optional user and password; empty: none'),
  proxy_file: secretFile('proxy'),
  access_key_id: text('S3 access key; empty: credentials are taken from the AWS variables and files'),
  access_key_id_file: secretFile('access_key_id'),
  secret_access_key: text('Secret of the S3 access key'),
  secret_access_key_file: secretFile('secret_access_key'),
  instance_credentials: z.boolean().default(false).describe('Ask the metadata address of the instance for S3 credentials'),
  user: text('User name for HDFS'),
  token: text('Delegation token for HDFS'),
  token_file: secretFile('token'),
  ca_file: file('PEM file of the certificate authorities that are trusted for the store; empty: those of Node.js'),
  cache_bytes: size(GIB, 0, 2 ** 44, 'Disk space in data_path for records that were read back from the store; 0: no cache'),
  request_timeout: duration(30 * SECOND, SECOND, 90 * SECOND, 'Time without progress after which a request to the store is given up'),
  object_bytes: size(32 * MIB, MIB, 64 * MIB, 'Waiting bytes at which a log group uploads an object'),
  upload_interval: duration(15 * MINUTE, SECOND, 7 * DAY, 'Longest time that a record of a tiered stream waits for its upload'),
  direct_interval: duration(200, 10, 5 * SECOND, 'Time for which a lane collects the records of direct streams into one object'),
  delete_grace: duration(60 * MINUTE, SECOND, 365 * DAY, 'Time that an object is kept after all its records have expired'),
  orphan_grace: duration(DAY, SECOND, 365 * DAY, 'Age at which an object that no manifest names is deleted'),
  evict_below: size(GIB, 0, 2 ** 50, 'Free disk space below which uploaded records are evicted, whatever their local retention is'),
  checkpoint_interval: duration(MINUTE, 0, DAY, 'Time between the checkpoints in the store from which a cluster can be restored; 0: none'),
});
export type RemoteSettings = Infer<typeof REMOTE_SCHEMA>;

export const STORAGE_SCHEMA = z.strictObject({
  remote: REMOTE_SCHEMA.prefault({}),
});
export type StorageSettings = Infer<typeof STORAGE_SCHEMA>;

/** The messages never repeat a value, because a wrong one may contain a secret. The engine checks the rest of the URL. */
export function faultsOfStorage({ remote }: StorageSettings): (readonly [path: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  for (const key of ['url', 'endpoint'] as const)
    if (mayHaveSecret(remote[key]))
      faults.push([`storage.remote.${key}`, 'must have no credentials and no query; credentials have settings of their own']);
  if (remote.endpoint !== '' && !(/^https?:\/\//.test(remote.endpoint) && URL.canParse(remote.endpoint)))
    faults.push(['storage.remote.endpoint', 'must be a URL that begins with http:// or https://']);
  if ((remote.access_key_id === '') !== (remote.secret_access_key === ''))
    faults.push(['storage.remote.access_key_id', 'and secret_access_key must be set together']);
  if (remote.proxy !== '' && !(/^http:\/\/[^/?#]+\/?$/.test(remote.proxy) && URL.canParse(remote.proxy)))
    faults.push(['storage.remote.proxy', 'must have the form http://host:port, with an optional percent-encoded user and password']);
  if (remote.kms_key_id !== '' && !remote.server_side_encryption.startsWith('aws:kms'))
    faults.push(['storage.remote.kms_key_id', 'needs server_side_encryption = "aws:kms" or "aws:kms:dsse"']);
  if (!/^[!-~]*$/.test(remote.kms_key_id)) faults.push(['storage.remote.kms_key_id', 'must be ASCII text without spaces']);
  return faults;
}
