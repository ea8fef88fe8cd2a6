import * as z from 'zod';
import { NAME_PATTERN_LENGTH_MAX } from '../../base/name-pattern.js';
import type { Defaulted, Infer, InferFields } from '../../settings/infer.js';
import { type AskOf, DONE, defineQuestion, openObject, pageAsk, pageOf } from './question.js';
import { secret } from './secret-fields.js';

/*
  Vhosts, tags, permissions and limits as RabbitMQ has them. They reach across tenants, so no request has a field `tenant`, and an operator
  who is restricted to one tenant can make none of them. A user is named as in a login: `alice`, or `acme@alice` in the tenant `acme`.
*/

export const QUEUE_TYPES = ['classic', 'quorum', 'stream'] as const;

const SAVED = openObject({ text: z.string(), isNew: z.boolean() });
export type Saved = Infer<typeof SAVED>;
const TAGS_MAX = 64;
/** A tenant, an @ and a name. */
const USER_LENGTH_MAX = 511;

const vhost = z.string().min(1).max(255).describe('Name of the vhost');
const user = z
  .string()
  .min(1)
  .max(USER_LENGTH_MAX)
  .describe('Name of the user; tenant@name for a user of another tenant than the default one');
const onlyVhost = z.string().max(255).default('').describe('Only this vhost');
const onlyUser = z.string().max(USER_LENGTH_MAX).default('').describe('Only this user');
const tags = (description: string): Defaulted<string[] | null> =>
  z.array(z.string().min(1).max(255)).max(TAGS_MAX).nullable().default(null).describe(`${description}; null: unchanged`);
const limit = (description: string): Defaulted<number | null> =>
  z
    .int()
    .min(-1)
    .max(2 ** 31)
    .nullable()
    .default(null)
    .describe(`${description}; -1: no limit; null: unchanged`);
const pattern = (description: string): z.ZodString =>
  z.string().max(NAME_PATTERN_LENGTH_MAX).describe(`Regular expression for ${description}`);

const text = z.string();
const userFields = {
  name: text,
  tags: z.array(text),
  connectionsMax: z.int().describe('Maximum number of AMQP connections on each node; -1: no limit'),
  channelsMax: z.int().describe('Maximum number of channels and sessions on each node; -1: no limit'),
  isBuiltIn: z.boolean().describe('True for the default `guest`, which is an anonymous client and not a stored user'),
};
export type AmqpUserRow = InferFields<typeof userFields>;

const vhostRow = openObject({
  name: text,
  tenant: text,
  description: text,
  tags: z.array(text),
  defaultQueueType: z.enum(QUEUE_TYPES),
  connectionsMax: z.int().describe('Maximum number of AMQP connections on each node; -1: no limit'),
  queuesMax: z.int().describe('Maximum number of queues; -1: no limit'),
  allowsAnonymous: z.boolean().describe('Whether clients can enter without credentials, over any protocol'),
});
export type VhostRow = Infer<typeof vhostRow>;

export const VHOST_LIST = defineQuestion({
  name: 'amqp-vhost-list',
  summary: 'Lists the tenants as vhosts',
  asks: z.strictObject({ ...pageAsk, name: onlyVhost }),
  answers: pageOf(vhostRow),
  http: { method: 'GET', path: '/amqp/vhosts' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

export const VHOST_PUT = defineQuestion({
  name: 'amqp-vhost-put',
  summary: 'Creates or changes a vhost, which is a tenant',
  asks: z.strictObject({
    name: vhost,
    description: z.string().max(1024).nullable().default(null).describe('Comment of the tenant; null: unchanged'),
    tags: tags('Free-text labels'),
    defaultQueueType: z.enum(QUEUE_TYPES).nullable().default(null).describe('Type of queues without x-queue-type; null: unchanged'),
    connectionsMax: limit('AMQP connections on each node'),
    queuesMax: limit('Queues'),
    anonymous: z
      .enum(['allow', 'deny', 'deny-if-new'])
      .nullable()
      .default(null)
      .describe(
        'Access for anonymous clients of all protocols and the built-in guest, where a listener takes them; by default they enter only the tenant of their listener; null: unchanged',
      ),
  }),
  answers: SAVED,
  http: { method: 'PUT', path: '/amqp/vhosts/{name}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type VhostPutAsk = AskOf<typeof VHOST_PUT>;

export const VHOST_DELETE = defineQuestion({
  name: 'amqp-vhost-delete',
  summary: 'Deletes a vhost, which is a tenant, with all its queues, streams, sessions and users',
  asks: z.strictObject({ name: vhost }),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/vhosts/{name}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type NamedAsk = AskOf<typeof VHOST_DELETE>;

export const AMQP_USER_LIST = defineQuestion({
  name: 'amqp-user-list',
  summary: 'Lists the users of all tenants with their tags and limits',
  asks: z.strictObject({ ...pageAsk, name: onlyUser }),
  answers: pageOf(openObject(userFields)),
  http: { method: 'GET', path: '/amqp/users' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

/** Its name does not end in `list`, so it needs the role admin. */
export const AMQP_USER_HASHES = defineQuestion({
  name: 'amqp-hash-get',
  summary: 'Lists the users of all tenants with their password hashes',
  asks: z.strictObject({ ...pageAsk, name: onlyUser }),
  answers: pageOf(openObject({ ...userFields, passwordHash: text })),
  http: { method: 'GET', path: '/amqp/password-hashes' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: false,
});

export const AMQP_USER_PUT = defineQuestion({
  name: 'amqp-user-put',
  summary: 'Creates or changes a user; a new one may use no vhost until it gets a permission',
  asks: z.strictObject({
    name: user,
    password: secret(z.string().max(4096).nullable().default(null).describe('Empty: password login is disabled; null: unchanged')),
    passwordHash: secret(
      z.string().max(1024).nullable().default(null).describe('Instead of password: a hash such as $rabbitmq-sha256$<base64>'),
    ),
    tags: tags('Tags such as administrator, monitoring, policymaker, management and impersonator'),
    connectionsMax: limit('AMQP connections on each node'),
    channelsMax: limit('Channels and sessions on each node'),
    mustExist: z.boolean().default(false).describe('Fail if the user does not exist'),
  }),
  answers: SAVED,
  http: { method: 'PUT', path: '/amqp/users/{name}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type AmqpUserPutAsk = AskOf<typeof AMQP_USER_PUT>;

export const AMQP_USER_DELETE = defineQuestion({
  name: 'amqp-user-delete',
  summary: 'Deletes a user with its tags and permissions',
  asks: z.strictObject({ name: user }),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/users/{name}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

const permissionRow = openObject({
  vhost: text,
  user: text,
  configure: text,
  write: text,
  read: text,
  isImplicit: z.boolean().describe('No permission is stored: the user is in its own tenant, where the access rules alone decide'),
});
export type PermissionRow = Infer<typeof permissionRow>;

export const PERMISSION_LIST = defineQuestion({
  name: 'amqp-permission-list',
  summary: 'Lists the permissions of users in vhosts',
  asks: z.strictObject({ ...pageAsk, vhost: onlyVhost, user: onlyUser }),
  answers: pageOf(permissionRow),
  http: { method: 'GET', path: '/amqp/permissions' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

const expected = z
  .record(z.string(), z.string())
  .optional()
  .describe('Fail unless the permission still has these patterns, by their fields');

export const PERMISSION_PUT = defineQuestion({
  name: 'amqp-permission-put',
  summary: 'Lets a user into a vhost, with patterns for the names of queues and exchanges',
  asks: z.strictObject({
    vhost,
    user,
    configure: pattern('the names that the user may declare and delete'),
    write: pattern('the names that the user may publish to'),
    read: pattern('the names that the user may consume from'),
    expected,
  }),
  answers: SAVED,
  http: { method: 'PUT', path: '/amqp/permissions/{vhost}/{user}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type Patterns = Omit<AskOf<typeof PERMISSION_PUT>, 'vhost' | 'user' | 'expected'>;

export const PERMISSION_DELETE = defineQuestion({
  name: 'amqp-permission-delete',
  summary: 'Takes away all access of a user to a vhost, over every protocol',
  asks: z.strictObject({ vhost, user }),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/permissions/{vhost}/{user}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type UserInVhost = AskOf<typeof PERMISSION_DELETE>;

const topicPermissionRow = openObject({ vhost: text, user: text, exchange: text, write: text, read: text });
export type TopicPermissionRow = Infer<typeof topicPermissionRow>;

export const TOPIC_PERMISSION_LIST = defineQuestion({
  name: 'amqp-topic-permission-list',
  summary: 'Lists the permissions of users for the routing keys of topic exchanges',
  asks: z.strictObject({ ...pageAsk, vhost: onlyVhost, user: onlyUser }),
  answers: pageOf(topicPermissionRow),
  http: { method: 'GET', path: '/amqp/topic-permissions' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

export const TOPIC_PERMISSION_PUT = defineQuestion({
  name: 'amqp-topic-permission-put',
  summary: 'Limits the routing keys that a user may use with a topic exchange',
  asks: z.strictObject({
    vhost,
    user,
    exchange: z.string().max(255).describe('Name of the exchange'),
    write: pattern('the routing keys of publishes; it may have {username}, {vhost} and {client_id}'),
    read: pattern('the routing keys of bindings; it may have the same variables'),
    expected,
  }),
  answers: SAVED,
  http: { method: 'PUT', path: '/amqp/topic-permissions/{vhost}/{user}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

export const TOPIC_PERMISSION_DELETE = defineQuestion({
  name: 'amqp-topic-permission-delete',
  summary: 'Removes the limits on the routing keys of a user in a vhost',
  asks: z.strictObject({ vhost, user, exchange: z.string().max(255).nullable().default(null).describe('Only this exchange') }),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/topic-permissions/{vhost}/{user}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
