import * as z from 'zod';
import { ACCESS_ACTION_WORDS } from '../../base/access-actions.js';
import { COMPATIBILITY_LEVELS, REGISTRY_MODES, SCHEMA_TYPES } from '../../schemas/ports.js';
import type { Infer } from '../../settings/infer.js';
import type { StreamSettings } from '../../settings/journal-schema.js';
import { QUEUE_TYPES } from './amqp-access.js';
import { APPLY_TO } from './amqp-routing.js';

/*
  The entries of a state file (docs/state-file.md), with their defaults. People keep these files, so a field is never renamed and a default
  never changes. The forms check only types: the operations that make a change judge its values.
*/

const text = z.string().default('');
const texts = z.array(z.string()).default([]);
const off = z.boolean().default(false);
const on = z.boolean().default(true);
const quota = z.int().min(0).default(0);
const limit = z.int().min(-1).default(-1);
const table = z.record(z.string(), z.json() as z.ZodType<unknown>).default({});
const compatibility = z.enum([...COMPATIBILITY_LEVELS, 'inherit']).default('inherit');
const mode = z.enum([...REGISTRY_MODES, 'inherit']).default('inherit');
/** It also takes a space before the time, no seconds, and an offset without a colon. */
const time = z
  .string()
  .transform((given) => given.replace(/[T ](\d\d:\d\d)(:[\d.]+)?/, (_all, clock, seconds = ':00') => `T${clock}${seconds}`))
  .transform((given) => given.replace(/([+-]\d\d)(\d\d)$/, '$1:$2'))
  .pipe(z.iso.datetime({ offset: true, error: 'must be a time with a zone, such as 2026-03-01T12:00Z' }));

export const TEXT_TABLE = z.record(z.string(), z.string()).default({});

const fromEnvironment = z.strictObject({ env: z.string().regex(/^[A-Za-z_]\w*$/, 'must be the name of a variable, without $') });
const fromFile = z.strictObject({ file: z.string().min(1) });
const localReference = z.union(
  [fromEnvironment, fromFile],
  'must be a reference and not the secret itself: { env: NAME } or { file: PATH }',
);
const reference = z.union(
  [fromEnvironment, fromFile, z.strictObject({ secret: z.string().min(1) })],
  'must be a reference and not the secret itself: { env: NAME }, { file: PATH } or { secret: NAME }',
);
export type SecretReference = Infer<typeof reference>;

const policy = z.strictObject({
  pattern: z.string(),
  apply_to: APPLY_TO.default('all'),
  priority: z.int().default(0),
  definition: table,
});

const source = z.strictObject({
  url: text,
  options: TEXT_TABLE,
  secrets: z.record(z.string(), reference).default({}),
  paused: z.boolean().optional(),
  restricted: off,
});

export const STATE_FORMS = {
  tenants: z.strictObject({
    comment: text,
    connections_max: quota,
    messages_per_second: quota,
    bytes_per_second: quota,
    sessions_max: quota,
    subscriptions_max: quota,
    retained_max: quota,
    storage_bytes_max: quota,
    streams_max: quota,
    amqp_tags: texts,
    amqp_connections_max: limit,
    queues_max: limit,
    default_queue_type: z.enum(QUEUE_TYPES).default('classic'),
    guest_tags: z.array(z.string()).optional(),
    schema_compatibility: compatibility,
    schema_mode: mode,
  }),
  users: z.strictObject({
    comment: text,
    password: localReference.optional(),
    secret_key: off,
    superuser: off,
    roles: texts,
    amqp_tags: texts,
    amqp_connections_max: limit,
    amqp_channels_max: limit,
  }),
  access_rules: z.strictObject({
    order: z.int().min(0).default(100),
    permission: z.enum(['allow', 'deny']),
    user: z.string().optional(),
    role: z.string().optional(),
    client: z.string().optional(),
    address: z.string().optional(),
    actions: z.array(z.enum(ACCESS_ACTION_WORDS)).min(1).default(['publish', 'subscribe']),
    filter: z.string(),
    qos: z.array(z.int().min(0).max(2)).default([]),
    retain: z.enum(['any', 'retained', 'plain']).default('any'),
  }),
  permissions: z.strictObject({
    user: text,
    user_tenant: text,
    anonymous: off,
    granted: on,
    configure: text,
    write: text,
    read: text,
    topics: z.record(z.string(), z.strictObject({ write: z.string(), read: z.string() })).default({}),
  }),
  schemas: z.strictObject({ compatibility, mode }),
  versions: z.strictObject({
    type: z.enum(SCHEMA_TYPES),
    references: z.array(z.strictObject({ name: z.string(), subject: z.string(), version: z.int().min(1) })).default([]),
    schema: z.string(),
  }),
  exchanges: z.strictObject({
    type: z.string().default('direct'),
    durable: on,
    auto_delete: off,
    internal: off,
    arguments: table,
  }),
  queues: z.strictObject({
    type: z.enum(QUEUE_TYPES).optional(),
    durable: on,
    auto_delete: off,
    arguments: table,
  }),
  bindings: z.strictObject({
    source: z.string(),
    queue: z.string().optional(),
    exchange: z.string().optional(),
    routing_key: text,
    arguments: table,
  }),
  policies: policy,
  operator_policies: policy,
  secrets: z.strictObject({ value: localReference }),
  sql_rules: z.strictObject({ sql: z.string() }),
  sinks: source.extend({
    filters: texts,
    streams: texts,
    sql: text,
    rule: text,
    from: z.string().default('now'),
    until: time.optional(),
  }),
  sources: source,
};

/** Streams have the form of the operation `stream-create`. */
export type StateValues = { readonly [Kind in keyof typeof STATE_FORMS]: Infer<(typeof STATE_FORMS)[Kind]> } & {
  readonly streams: Omit<StreamSettings, 'name'> & { readonly topic_configs: Readonly<Record<string, string>> };
};
export type StateKind = keyof StateValues;

/** Whether a setting of the stream itself decides this setting of its topic. */
export function isStreamSetting(config: string): boolean {
  return /^(?:robustmq\.|(?:local\.|delete\.)?retention\.|cleanup\.policy$|remote\.storage\.enable$|remote\.log\.copy\.disable$)/.test(
    config,
  );
}

export interface EntryKey<Kind extends StateKind = StateKind> {
  readonly kind: Kind;
  readonly tenant: string;
  /** The subject for a schema version. It is empty for bindings and permissions, which their fields identify. */
  readonly name: string;
  readonly version?: number;
}

export interface EntryOf<Kind extends StateKind> extends EntryKey<Kind> {
  readonly value: StateValues[Kind];
  readonly isFromSettings?: boolean;
  /** The number of records in a stream, and the AMQP stream queue that the stream stores. */
  readonly records?: number;
  readonly queue?: string | undefined;
  /** The defaults that a built-in stream got from the broker's machine. */
  readonly fitted?: { readonly partitions: number; readonly retention_bytes: number } | undefined;
  /** The file states no size limit, retention time or tier for the stream `mqtt`, so the broker's default size limit applies. */
  readonly hasDefaultSize?: boolean;
  /** Whether another schema version, even a soft-deleted one, refers to this version or subject. */
  readonly isReferenced?: boolean;
  /** For a binding: the key by which it is removed. */
  readonly propertiesKey?: string;
}

export type StateEntry = { readonly [Kind in StateKind]: EntryOf<Kind> }[StateKind];
