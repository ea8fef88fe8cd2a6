import * as z from 'zod';
import { BrokerError } from '../../base/errors.js';
import { DONE, defineQuestion, openObject, tenantAsk } from './question.js';
import { secret } from './secret-fields.js';
import type { StateEntry } from './state-forms.js';

/* The operations behind `robust-ctl state`. It makes most changes with the ordinary operations; those here cover what they cannot express. */

export const STATE_ENTRIES_MAX = 200_000;
export const STEPS_PER_REQUEST_MAX = 1000;
/** A password takes some 50 ms to compare. */
export const SECRETS_PER_REQUEST_MAX = 16;

const name = z.string().max(255);
const fields = z.record(z.string(), z.unknown());
const entry: z.ZodType = openObject({
  kind: z.string().describe('Section of the state file'),
  tenant: z.string(),
  name: z.string(),
  value: fields.describe('Fields as in the state file, including defaults; durations are milliseconds, and sizes are bytes'),
});

export function tooManyEntries(): BrokerError {
  return new BrokerError('RMQ-1036', `(the state has more than ${STATE_ENTRIES_MAX} entries)`, { cure: 'Use a file for each tenant' });
}

export const STATE_READ = defineQuestion({
  name: 'state-read',
  summary: 'Lists everything that a state file describes, without secrets',
  asks: z.strictObject({
    tenant: name.default('').describe('Only this tenant; all tenants by default'),
    page: z.string().max(8192).optional().describe('Read in pages: empty for the first, then the `nextPage` of the last response'),
  }),
  answers: openObject({
    entries: z.array(entry as z.ZodType<StateEntry>),
    nextPage: z.string().optional().describe('Absent if no further page follows'),
  }),
  http: { method: 'GET', path: '/state' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

export const STATE_REHEARSE = defineQuestion({
  name: 'state-rehearse',
  summary: 'Tries a series of changes on a copy of the state, and changes nothing',
  asks: z.strictObject({
    id: z.string().max(64).default('').describe('Continue the rehearsal that an earlier response has named'),
    steps: secret(
      z
        .array(z.strictObject({ operation: name, fields }))
        .max(STEPS_PER_REQUEST_MAX)
        .describe('Operations with their fields'),
    ),
    hasMore: z.boolean().default(false).describe('Further steps follow in another request'),
  }),
  answers: openObject({
    id: z.string(),
    faults: z.array(z.string().nullable()).describe('Why each step would be refused, or null; send the steps without a result again'),
  }),
  http: { method: 'POST', path: '/state/rehearsal' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: false,
});

/** It is audited, because it can confirm a guessed secret. */
export const STATE_COMPARE_SECRETS = defineQuestion({
  name: 'state-secrets-compare',
  summary: 'Tells whether passwords and secrets equal the stored ones',
  asks: z.strictObject({
    secrets: secret(
      z
        .array(z.strictObject({ kind: name, tenant: name, name, key: name, value: z.string().max(65_536) }))
        .max(SECRETS_PER_REQUEST_MAX)
        .describe('The kind is users, secrets, sinks or sources; the key selects a secret of a connector'),
    ),
  }),
  answers: openObject({ areEqual: z.array(z.boolean()) }),
  http: { method: 'POST', path: '/state/secret-comparison' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

export const STATE_RULES = defineQuestion({
  name: 'state-rules-put',
  summary: 'Writes and deletes several access rules, which take effect together',
  asks: z.strictObject({
    put: z.array(fields).max(STEPS_PER_REQUEST_MAX).describe('Requests as for mqtt-acl-rule-put'),
    delete: z.array(fields).max(STEPS_PER_REQUEST_MAX).describe('Requests as for mqtt-acl-rule-delete'),
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/state/acl-rules' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

const pattern = z.string().max(4096);

export const STATE_PERMISSION = defineQuestion({
  name: 'state-permission-put',
  summary: 'Replaces the permission of a user in a vhost together with its topic permissions',
  asks: z.strictObject({
    tenant: tenantAsk,
    user: name.describe('Name of the user; empty for anonymous clients'),
    vhostTenant: name.describe('Tenant of the vhost'),
    permission: z
      .strictObject({
        isGranted: z.boolean(),
        configure: pattern,
        write: pattern,
        read: pattern,
        topics: z.array(z.strictObject({ exchange: name, write: pattern, read: pattern })).max(1000),
      })
      .nullable()
      .describe("Null removes it, so that the access rules alone decide in the user's own tenant"),
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/state/permission' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

const limit = z
  .int()
  .min(-1)
  .max(2 ** 31)
  .optional();

export const STATE_USER_TAGS = defineQuestion({
  name: 'state-tags-put',
  summary: 'Replaces the AMQP tags and limits of a user',
  asks: z.strictObject({
    tenant: tenantAsk,
    name: name.describe('Name of the user; empty for the built-in guest'),
    tags: z.array(name).max(64).describe('Tags such as administrator'),
    connectionsMax: limit.describe('AMQP connections on each node; -1: no limit'),
    channelsMax: limit.describe('Channels and sessions on each node; -1: no limit'),
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/state/user-tags' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

const list = <Item extends z.ZodType>(item: Item, description: string): z.ZodDefault<z.ZodArray<Item>> =>
  z.array(item).max(STEPS_PER_REQUEST_MAX).default([]).describe(description);

export const STATE_USERS = defineQuestion({
  name: 'state-users-put',
  summary:
    'Writes and deletes several users, tags and permissions in this order, with one commit for each list; passwords stay as they are',
  asks: z.strictObject({
    users: list(
      z.strictObject({
        tenant: tenantAsk,
        name,
        when: z.enum(['create', 'change']),
        comment: z.string().optional(),
        isSuperuser: z.boolean().optional(),
        roles: z.array(z.string()).optional(),
      }),
      'Requests as for mqtt-user-put',
    ),
    tags: list(fields, 'Requests as for state-tags-put'),
    permissions: list(fields, 'Requests as for state-permission-put'),
    deletedUsers: list(fields, 'Requests as for mqtt-user-delete'),
  }),
  answers: openObject({
    refusal: openObject({ list: z.string(), index: z.int(), code: z.string(), message: z.string() })
      .optional()
      .describe('The first request that was refused. Others of its list may have been applied, and later lists were not'),
  }),
  http: { method: 'PUT', path: '/state/users' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

export const STATE_TOPIC_CONFIGS = defineQuestion({
  name: 'state-configs-put',
  summary: 'Replaces those Kafka and RocketMQ settings of a topic for which its stream has no setting',
  asks: z.strictObject({
    tenant: tenantAsk,
    stream: name.describe('Name of the stream'),
    configs: z.record(z.string(), z.string()).describe('Settings such as max.message.bytes'),
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/state/topic-configs' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
