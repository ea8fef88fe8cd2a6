import * as z from 'zod';
import { ACCESS_ACTION_WORDS } from '../../base/access-actions.js';
import { USER_ROLES_MAX } from '../../base/client-roles.js';
import type { StoredAclRule, StoredBan } from '../../metadata/ports.js';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, DONE, defineQuestion, openObject, pageOf, tenantAsk } from './question.js';
import { resourceQuestions } from './resources.js';
import { secret } from './secret-fields.js';

/* Who may do what: users, rules and bans. */

const name = z.string().min(1).max(255).describe('Name');
const comment = z.string().max(1024).default('').describe('Free-text comment');

/** Ten years. */
const KEEP_OLD_MS_MAX = 3650 * 24 * 3600 * 1000;

/** Topic filters that one request grants for each action. */
const GRANTED_FILTERS_MAX = 100;

const grantedFilters = z.array(z.string().min(1).max(4096)).max(GRANTED_FILTERS_MAX).default([]);
const allowRest = z.boolean().default(false).describe('With the first rule of its kind, also add rules that keep everything else open');

const hasSecretKey = z.boolean().optional().describe('True if RocketMQ clients can log in as this user');

const userRow = openObject({
  tenant: z.string(),
  name: z.string(),
  isSuperuser: z.boolean(),
  comment: z.string(),
  hasPassword: z.boolean().describe('False if password login is disabled for the user'),
  revision: z.int(),
  hasSecretKey,
  roles: z.array(z.string()).default([]).describe('Roles of the user, sorted by name'),
  oldPasswordUntilMs: z.int().optional().describe('Time until which the old password is accepted too; absent if there is none'),
});
export type UserRow = Omit<Infer<typeof userRow>, 'revision'>;

const users = resourceQuestions({
  noun: 'user',
  changedBy: { role: 'admin', tenantScope: 'own' },
  plural: 'users',
  path: '/users',
  keyPath: '/{name}',
  value: { tenant: tenantAsk, name, isSuperuser: z.boolean(), comment, hasPassword: z.boolean(), hasSecretKey },
  key: { tenant: tenantAsk, name },
});

export const USER_LIST = defineQuestion({ ...users.list, answers: pageOf(userRow) });

export const USER_PUT = defineQuestion({
  name: 'mqtt-user-put',
  summary: 'Creates or changes a user; only a hash of the password is stored, unless it is a secret key',
  asks: z.strictObject({
    tenant: tenantAsk,
    name,
    password: secret(z.string().max(4096).nullable().default(null).describe('Empty: password login is disabled; null: unchanged')),
    passwordHash: secret(
      z
        .string()
        .max(4096)
        .nullable()
        .default(null)
        .describe('Instead of password: a hash of mosquitto_passwd, or a bcrypt, Argon2 or PBKDF2 hash'),
    ),
    hasSecretKey: z
      .boolean()
      .optional()
      .describe('Also store the password itself, so that RocketMQ clients can use it as their secret key; absent: unchanged'),
    keepOldMs: z
      .int()
      .min(0)
      .max(KEEP_OLD_MS_MAX)
      .optional()
      .describe('Accept the replaced password for this long too; without a new password, the old one from now on; 0: end the old one now'),
    isSuperuser: z.boolean().nullable().default(null).describe('Exempt from all access rules; null: unchanged'),
    comment: z.string().max(1024).nullable().default(null).describe('Free-text comment; null: unchanged'),
    roles: z.array(name).max(USER_ROLES_MAX).optional().describe('All roles of the user, which access rules can name; absent: unchanged'),
    grant: z
      .strictObject({ publish: grantedFilters, subscribe: grantedFilters, allowRest })
      .optional()
      .describe('Topic filters to allow the user, each by a new access rule. The user and the rules are saved together, or not at all'),
    when: z.enum(['create', 'change', 'any']).default('any').describe('create: fail if the user exists; change: fail if it does not'),
    isConfined: z.boolean().optional().describe('Fail if the user has tags or permissions that reach other tenants'),
    expected: z.int().min(0).nullable().default(null).describe('Fail unless the user has this revision'),
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/users/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});
/** A null field keeps its value, or gets the default for a new user. */
export type UserPutAsk = AskOf<typeof USER_PUT>;

/** Users of one import request. */
export const IMPORTED_USERS_MAX = 1000;

export const USER_IMPORT = defineQuestion({
  name: 'mqtt-user-import',
  summary: 'Creates many users from the hashes of their passwords',
  asks: z.strictObject({
    tenant: tenantAsk,
    users: secret(
      z
        .array(
          z.strictObject({
            name,
            passwordHash: z.string().max(1024).describe('A hash of mosquitto_passwd, or a bcrypt, Argon2 or PBKDF2 hash'),
            isSuperuser: z.boolean().optional().describe('Exempt from all access rules; absent: unchanged'),
          }),
        )
        .max(IMPORTED_USERS_MAX)
        .describe('The users; each succeeds or fails by itself'),
    ),
    replace: z.boolean().default(false).describe('Replace the passwords of existing users, instead of skipping them'),
    isConfined: z.boolean().optional().describe('Refuse users with tags or permissions that reach other tenants'),
  }),
  answers: openObject({
    imported: z.int().describe('Users that were created or changed'),
    skipped: z.int().describe('Users that existed, and were left unchanged'),
    failed: z.array(openObject({ index: z.int().describe('Position in `users`, from 0'), error: z.string() })),
    note: z.string().describe('What else the import has changed; may be empty'),
  }),
  http: { method: 'POST', path: '/user-imports' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});
export type UserImportAsk = AskOf<typeof USER_IMPORT>;
export type UserImportResult = AnswerOf<typeof USER_IMPORT>;

export const USER_DELETE = users.delete;

export type AclRule = StoredAclRule;

const ruleFields = {
  tenant: tenantAsk,
  name,
  order: z.int().min(0).default(100).describe('Rules are evaluated by ascending order, then by name'),
  permission: z.enum(['allow', 'deny']),
  principal: z
    .strictObject({
      kind: z.enum(['user', 'client', 'address', 'any', 'role']),
      value: z.string().max(255).default('').describe('User name, role, client id, address or network; empty for `any`'),
    })
    .default({ kind: 'any', value: '' })
    .describe('Clients to which the rule applies; an address may be a network in CIDR notation'),
  actions: z
    .array(z.enum(ACCESS_ACTION_WORDS))
    .min(1)
    .default(['publish', 'subscribe'])
    .describe('Actions, all for the same kind of resource: topics, streams, consumer groups or transactional ids'),
  filter: z
    .string()
    .min(1)
    .max(65_535)
    .describe('Topic filter; for other resources a name or a prefix (`a-*`). ${clientid} and ${username} are replaced for each client'),
  qos: z.array(z.int().min(0).max(2)).max(3).default([]).describe('QoS levels to which the rule applies; empty: all'),
  retain: z
    .enum(['any', 'retained', 'plain'])
    .default('any')
    .describe('Whether the rule applies to publishes with the retain flag, without it, or both'),
};

export const ACL_RULES = resourceQuestions({
  noun: 'acl-rule',
  changedBy: { role: 'admin', tenantScope: 'own' },
  plural: 'access rules',
  path: '/acl-rules',
  keyPath: '/{name}',
  order: 'by tenant, in evaluation order',
  value: ruleFields,
  key: { tenant: tenantAsk, name },
});

export const ACL_RULE_CREATE = defineQuestion({
  name: 'acl-rule-create',
  summary: 'Creates an access rule, unless its name is taken',
  asks: z.strictObject({ ...ruleFields, allowRest }),
  answers: DONE,
  http: { method: 'POST', path: '/acl-rules' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export type Ban = StoredBan;

const kind = z.enum(['client', 'user', 'address', 'client-pattern', 'user-pattern']);
const value = z.string().min(1).max(255).describe('Client identifier, user, address or network, or a pattern with * and ?');

export const BANS = resourceQuestions({
  noun: 'ban',
  changedBy: { role: 'operator', tenantScope: 'own' },
  plural: 'bans',
  order: 'by tenant, kind and value',
  path: '/bans',
  keyPath: '/{kind}/{value}',
  value: {
    tenant: tenantAsk,
    kind,
    value,
    untilMs: z.int().min(0).default(0).describe('End of the ban, in milliseconds since the epoch; 0: permanent'),
    reason: z.string().max(1024).default(''),
    by: z.string().max(255).default('').describe('Author of the ban'),
  },
  key: { tenant: tenantAsk, kind, value },
});
