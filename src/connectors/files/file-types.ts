import * as z from 'zod';
import { ROUNDING_OPTION, type Rounding } from '../columns/rounding.js';
import { TIME_FORMS, type TimeOptions } from '../columns/times.js';
import { booleanOption, choiceOption, parsedOption, textOption } from '../options/forms.js';
import { TLS_FORMS, TLS_SECRETS, type TlsOptions } from '../options/tls.js';
import type { BatchLimits, SinkType } from '../ports.js';

const PARQUET_TYPES = ['string', 'boolean', 'int32', 'int64', 'float', 'double', 'timestamp', 'json', 'bytes'] as const;

export type ParquetType = (typeof PARQUET_TYPES)[number];

export interface FileOptions extends TimeOptions {
  readonly format: 'jsonl' | 'parquet';
  readonly gzip: boolean;
  readonly envelope: boolean;
  readonly columns: ReadonlyMap<string, ParquetType>;
  readonly rounding: Rounding;
}

export interface FolderSinkOptions extends FileOptions {
  readonly readable_by: 'owner' | 'group';
}

export interface S3Options extends FileOptions, TlsOptions {
  readonly endpoint: string;
  readonly region: string;
  readonly addressing: 'auto' | 'path' | 'virtual';
  readonly server_side_encryption: 'none' | 'AES256' | 'aws:kms' | 'aws:kms:dsse';
  readonly kms_key_id: string;
  readonly credentials: 'keys' | 'environment' | 'instance';
  readonly access_key_id: string;
  readonly secret_access_key: string;
}

const FILE_FORMS = {
  format: choiceOption(['jsonl', 'parquet'], 'jsonl', 'JSON lines or Parquet'),
  gzip: booleanOption(false, 'Compresses JSON lines, or the pages of Parquet instead of Snappy'),
  envelope: booleanOption(true, 'Without a rule and columns, whether each payload is wrapped with its topic and time'),
  columns: parsedOption(
    '',
    'The columns of Parquet files, such as time:timestamp,topic:string,temp:double',
    parseColumns,
    () => `expected a list of NAME:TYPE with different names and the types ${PARQUET_TYPES.join(', ')}`,
  ),
  ...TIME_FORMS,
  rounding: ROUNDING_OPTION,
};

const COLUMNS_NEED_PARQUET = { path: ['columns'], error: 'this option needs format=parquet' };
/** Each batch is a file, and many small files are slow to read. */
const BATCH: BatchLimits = { rowsMax: 20_000, bytesMax: 8 * 1024 * 1024, lingerMs: 60_000 };

export const FILE_SINK: SinkType<FolderSinkOptions> = {
  name: 'file',
  schemes: ['file'],
  exampleUrl: 'file:///srv/archive/readings',
  guarantee: 'Once: a repeated batch replaces its own file. In a cluster, all nodes must share the folder.',
  options: z
    .strictObject({
      ...FILE_FORMS,
      readable_by: choiceOption(['owner', 'group'], 'owner', "Who may read the files: only the broker's account, or also their group"),
    })
    .refine(hasUseForColumns, COLUMNS_NEED_PARQUET),
  secretOptions: [],
  batch: BATCH,
  open: async (target) => (await import('./open-folder.js')).openFolder(target),
};

export const S3_SINK: SinkType<S3Options> = {
  name: 's3',
  schemes: ['s3'],
  exampleUrl: 's3://bucket/readings',
  guarantee: 'Once: a repeated batch replaces its own object.',
  options: z
    .strictObject({
      ...FILE_FORMS,
      endpoint: textOption('', 'The URL of an S3-compatible server; the default is AWS'),
      region: textOption('', 'The region of the bucket; the default is us-east-1'),
      addressing: choiceOption(['auto', 'path', 'virtual'], 'auto', 'Whether the bucket is named in the path or in the host name'),
      server_side_encryption: choiceOption(
        ['none', 'AES256', 'aws:kms', 'aws:kms:dsse'],
        'none',
        'The encryption that each upload asks for',
      ),
      kms_key_id: textOption('', 'The ID or ARN of the KMS key for that encryption'),
      credentials: choiceOption(
        ['keys', 'environment', 'instance'],
        'keys',
        "The given keys, the node's AWS environment, or also its role",
      ),
      access_key_id: textOption('', 'The access key ID'),
      secret_access_key: textOption('', 'The secret access key'),
      ...TLS_FORMS,
    })
    .refine(hasUseForColumns, COLUMNS_NEED_PARQUET)
    .refine((options) => options.kms_key_id === '' || options.server_side_encryption.startsWith('aws:kms'), {
      path: ['kms_key_id'],
      error: 'this option needs server_side_encryption=aws:kms or aws:kms:dsse',
    }),
  secretOptions: ['secret_access_key', ...TLS_SECRETS],
  batch: BATCH,
  open: async (target) => (await import('./open-bucket.js')).openBucket(target),
};

function hasUseForColumns({ format, columns }: FileOptions): boolean {
  return format === 'parquet' || columns.size === 0;
}

function parseColumns(text: string): ReadonlyMap<string, ParquetType> | null {
  const columns = new Map<string, ParquetType>();
  for (const item of text === '' ? [] : text.split(',')) {
    const [name, word = '', ...rest] = item.split(':').map((part) => part.trim());
    const type = PARQUET_TYPES.find((candidate) => candidate === word.toLowerCase());
    if (type === undefined || name === '' || rest.length > 0 || columns.has(name)) return null;
    columns.set(name, type);
  }
  return columns;
}
