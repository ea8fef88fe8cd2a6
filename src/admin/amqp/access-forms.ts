import * as z from 'zod';
import { faultOfNamePattern } from '../../base/name-pattern.js';
import { parseRabbitHash, type RabbitDigest, storedRabbitHash } from '../../base/rabbitmq-hashes.js';
import {
  type AmqpUserPutAsk,
  type AmqpUserRow,
  type Patterns,
  type PermissionRow,
  QUEUE_TYPES,
  type TopicPermissionRow,
  type VhostPutAsk,
  type VhostRow,
} from '../questions/amqp-access.js';
import { LOOSE_WHOLE } from './requests.js';

/* RabbitMQ's JSON for users, vhosts and permissions, as routes and definitions both read and write it. */

export type Json = Readonly<Record<string, unknown>>;
export type UserBody = Partial<Omit<AmqpUserPutAsk, 'name' | 'mustExist'>>;
export type VhostBody = Partial<Omit<VhostPutAsk, 'name'>>;

export const VHOST_LIMITS: ReadonlyMap<string, 'connectionsMax' | 'queuesMax'> = new Map([
  ['max-connections', 'connectionsMax'],
  ['max-queues', 'queuesMax'],
]);
export const USER_LIMITS: ReadonlyMap<string, 'connectionsMax' | 'channelsMax'> = new Map([
  ['max-connections', 'connectionsMax'],
  ['max-channels', 'channelsMax'],
]);

const ALGORITHM = 'rabbit_password_hashing_';
/** The `hashing_algorithm` of a hash that says itself what it is, such as one of Argon2. */
const OWN_ALGORITHM = 'robustmq';
const DIGESTS: readonly RabbitDigest[] = ['sha256', 'sha512', 'md5'];

/** A list, or one text with commas. */
const TAGS: z.ZodType<string[]> = z
  .preprocess((tags) => (typeof tags === 'string' ? tags.split(',') : tags), z.array(z.string().max(255)).max(64))
  .transform((tags) => [...new Set(tags.map((tag) => tag.trim()).filter((tag) => tag !== ''))]);

/** Any negative number is no limit. */
export const LIMIT: z.ZodType<number> = LOOSE_WHOLE.transform((limit) => Math.min(Math.max(limit, -1), 2 ** 31));

/** An object. Some versions of RabbitMQ write a list of pairs, or of objects with one field. */
export function limitsForm<Field extends string>(names: ReadonlyMap<string, Field>): z.ZodType<Partial<Record<Field, number>>> {
  const pairsOf = (item: unknown): unknown[] => (Array.isArray(item) ? [item] : Object.entries(item ?? {}));
  const asPairs = (limits: unknown): unknown => (Array.isArray(limits) ? limits.flatMap(pairsOf) : pairsOf(limits));
  return z.preprocess(asPairs, z.array(z.tuple([z.enum([...names.keys()]), LIMIT]))).transform((pairs) => {
    const limits: Partial<Record<Field, number>> = {};
    for (const [name, field] of names) for (const [given, limit] of pairs) if (given === name) limits[field] = limit;
    return limits;
  });
}

const PATTERN = z.string().check((context) => {
  const fault = faultOfNamePattern(context.value);
  if (fault !== null) context.issues.push({ code: 'custom', input: context.value, message: `invalid_regexp: ${fault}` });
});

export const PERMISSION_BODY: z.ZodType<Patterns> = z.object({ configure: PATTERN, write: PATTERN, read: PATTERN });

export const TOPIC_PERMISSION_BODY: z.ZodType<Omit<TopicPermissionRow, 'user' | 'vhost'>> = z.object({
  exchange: z.string().max(255),
  write: PATTERN,
  read: PATTERN,
});

/** Without a password and a hash, `password` is left out. */
export const USER_BODY: z.ZodType<UserBody> = z
  .object({
    password: z.string().max(4096).nullish(),
    password_hash: z.string().max(1024).nullish(),
    hashing_algorithm: z.string().nullish(),
    tags: TAGS.nullish(),
    administrator: z.unknown().optional(),
    limits: limitsForm(USER_LIMITS).optional(),
  })
  .transform((user, context) => {
    const refuse = (message: string): never => {
      context.issues.push({ code: 'custom', input: '', message });
      return z.NEVER;
    };
    const { password, password_hash: hash, administrator } = user;
    const tags = user.tags ?? (administrator === undefined ? null : String(administrator) === 'true' ? ['administrator'] : []);
    if (tags === null) return refuse('tags_not_present');
    const rest = { ...user.limits, tags };
    if (!hash) return (password ?? hash ?? null) === null ? rest : { ...rest, password: password ?? '' };
    if (password) return refuse('both_password_and_password_hash_are_provided');
    const passwordHash = storedHashOf(hash, user.hashing_algorithm || null);
    return passwordHash === null ? refuse('password_hash: is no hash of its hashing_algorithm') : { ...rest, passwordHash };
  });

/** Definitions from before RabbitMQ 3.6 name no algorithm, so the length of the hash decides then. */
function storedHashOf(hash: string, algorithm: string | null): string | null {
  if (algorithm === OWN_ALGORITHM) return hash;
  const digests = DIGESTS.filter((digest) => algorithm === null || [ALGORITHM + digest, digest].includes(algorithm.toLowerCase()));
  return digests.map((digest) => storedRabbitHash(digest, hash)).find((stored) => parseRabbitHash(stored) !== null) ?? null;
}

/** RabbitMQ exports `undefined` for a vhost that has no default. */
const QUEUE_TYPE = z.preprocess(
  (type) => (type === 'undefined' || type === '' ? null : String(type).replace(/^rabbit_(\w+)_queue$/, '$1')),
  z.enum(QUEUE_TYPES).nullable(),
);
const metadataFields = { description: z.string().max(1024).nullish(), tags: TAGS.nullish(), default_queue_type: QUEUE_TYPE.nullish() };

export const VHOST_BODY: z.ZodType<VhostBody> = z
  .object({
    ...metadataFields,
    defaultqueuetype: QUEUE_TYPE.nullish(),
    metadata: z.preprocess((value) => (Array.isArray(value) ? {} : value), z.object(metadataFields).nullish()),
    limits: limitsForm(VHOST_LIMITS).optional(),
  })
  .transform(({ description, tags, default_queue_type: type, defaultqueuetype, metadata, limits }) => ({
    ...limits,
    description: description ?? metadata?.description ?? null,
    tags: tags ?? metadata?.tags ?? null,
    defaultQueueType: type ?? defaultqueuetype ?? metadata?.default_queue_type ?? null,
  }));

export function limitsJson<Field extends string>(names: ReadonlyMap<string, Field>, row: Readonly<Record<Field, number>>): Json {
  return Object.fromEntries([...names].map(([name, field]) => [name, row[field]] as const).filter(([, limit]) => limit >= 0));
}

export function userJson(user: AmqpUserRow & { readonly passwordHash: string }): Json {
  const { name, tags, passwordHash } = user;
  const known = parseRabbitHash(passwordHash);
  const algorithm = known === null && passwordHash !== '' ? OWN_ALGORITHM : ALGORITHM + (known?.digest ?? 'sha256');
  return { name, password_hash: known?.base64 ?? passwordHash, hashing_algorithm: algorithm, tags, limits: limitsJson(USER_LIMITS, user) };
}

export function vhostJson({ name, description, tags, defaultQueueType }: VhostRow): Json {
  const metadata = { description, tags, default_queue_type: defaultQueueType };
  return { name, ...metadata, metadata };
}

export function permissionJson({ user, vhost, configure, write, read }: PermissionRow): Json {
  return { user, vhost, configure, write, read };
}

export function topicPermissionJson({ user, vhost, exchange, write, read }: TopicPermissionRow): Json {
  return { user, vhost, exchange, write, read };
}
