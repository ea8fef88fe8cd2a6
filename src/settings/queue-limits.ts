import * as z from 'zod';
import { MIB } from './forms.js';

export const QUEUE_MESSAGES_DEFAULT = 100_000;
export const QUEUE_BYTES_DEFAULT: number = 64 * MIB;

export const LIMIT_ACTIVE_READERS_SCHEMA = z
  .enum(['auto', 'always', 'never'])
  .default('auto')
  .describe(
    'Whether the queue limits apply to a shared subscription that acknowledges, and to what a session missed within a minute; auto: those that are below their defaults',
  );

interface QueueSettings {
  readonly queue_messages_max: number;
  readonly queue_bytes_max: number;
  readonly limit_active_readers: z.infer<typeof LIMIT_ACTIVE_READERS_SCHEMA>;
}

/** The limits for a reader that makes progress. One that does not apply is infinite. */
export function activeLimitsOf(settings: QueueSettings): { readonly activeMessagesMax: number; readonly activeBytesMax: number } {
  const mode = settings.limit_active_readers;
  const limitOf = (limit: number, usual: number): number =>
    mode === 'always' || (mode === 'auto' && limit < usual) ? limit : Number.POSITIVE_INFINITY;
  return {
    activeMessagesMax: limitOf(settings.queue_messages_max, QUEUE_MESSAGES_DEFAULT),
    activeBytesMax: limitOf(settings.queue_bytes_max, QUEUE_BYTES_DEFAULT),
  };
}
