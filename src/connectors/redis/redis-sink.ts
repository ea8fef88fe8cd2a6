import * as z from 'zod';
import { choiceOption, durationOption, integerOption, requiredOption } from '../options/forms.js';
import { TLS_FORMS, TLS_SECRETS, type TlsOptions } from '../options/tls.js';
import type { SinkType } from '../ports.js';

export interface RedisOptions extends TlsOptions {
  readonly key: string;
  readonly type: 'stream' | 'list' | 'hash' | 'string';
  readonly length_max: number;
  /** In milliseconds. */
  readonly ttl: number;
}

const TTL_MS_MAX = 3650 * 86_400_000;

export const REDIS_SINK: SinkType<RedisOptions> = {
  name: 'redis',
  schemes: ['redis', 'rediss', 'valkey', 'valkeys'],
  exampleUrl: 'redis://localhost:6379/0',
  guarantee: 'Exactly once: one script writes rows and position.',
  options: z
    .strictObject({
      key: requiredOption('Key to write to; it may have placeholders for fields'),
      type: choiceOption(['stream', 'list', 'hash', 'string'], 'stream', 'Type of the key: stream, list, hash or string'),
      length_max: integerOption(0, 0, 2 ** 32 - 1, 'Number of newest entries that a stream or list keeps; 0 keeps all'),
      ttl: durationOption(0, 0, TTL_MS_MAX, 'Time from the last write until a key expires; 0 is never'),
      ...TLS_FORMS,
    })
    .refine(({ type, length_max }) => length_max === 0 || type === 'stream' || type === 'list', {
      path: ['length_max'],
      message: 'only a stream or a list has a length',
    }),
  secretOptions: TLS_SECRETS,
  // Redis serves no other client while the script runs.
  batch: { rowsMax: 1000, bytesMax: 1024 * 1024, lingerMs: 20 },
  open: async (target) => (await import('./writer.js')).RedisWriter.open(target),
};
