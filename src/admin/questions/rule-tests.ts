import * as z from 'zod';
import { ACCESS_ACTION_WORDS } from '../../base/access-actions.js';
import type { Infer, InferFields } from '../../settings/infer.js';
import { USE_ACTION } from './clients.js';
import { type AskOf, defineQuestion, openObject, silentField, tenantAsk } from './question.js';

/* Previews of a change of access rules: which connected clients it would cut off. They change nothing. */

const impact = {
  affected: z.int().describe('Connected clients that now do something that would be denied'),
  byProtocol: z.record(z.string(), z.int()),
  queues: openObject({
    affected: z.int(),
    items: z
      .array(openObject({ queue: z.string(), filter: z.string(), users: z.array(z.string()) }))
      .describe('The first affected queues, each with a filter that it would lose wholly or in part, and the users who declared it'),
  }).default({ affected: 0, items: [] }),
  items: z
    .array(
      openObject({
        clientId: z.string(),
        protocol: z.string(),
        tenant: z.string(),
        user: z.string().describe('User of the oldest connection; empty if it is anonymous'),
        address: z.string(),
        losses: z
          .array(
            openObject({
              action: USE_ACTION,
              name: z.string().describe('The topic, topic filter, stream, consumer group or transactional id'),
              isPartial: z.boolean().describe('The subscription stays, but messages of some of its topics are withheld'),
            }),
          )
          .describe('The first few actions that would be denied'),
      }),
    )
    .describe('The first affected clients, including some of every protocol'),
};
export type Impact = InferFields<typeof impact>;

const restRule = openObject({
  tenant: z.string(),
  name: z.string(),
  order: z.int().describe('Rules are evaluated by ascending order, then by name'),
  permission: z.literal('allow'),
  principal: openObject({ kind: z.literal('any'), value: z.string().describe('Empty for the kind `any`') }),
  actions: z.array(z.enum(ACCESS_ACTION_WORDS)).describe('One or more actions, all for the same kind of resource'),
  filter: z.string().describe('Topic filter, or pattern for the names of other resources'),
  qos: z.array(z.int()).describe('QoS levels to which a topic rule applies; empty: all'),
  retain: z.literal('any').describe('The rule applies to publishes with and without the retain flag'),
});

const ANSWER = openObject({
  ...impact,
  connected: z.int().describe('All connected clients of the tenant'),
  idle: z.int().describe('Connected clients that have not yet written or read anything, so the effect on them is unknown'),
  isFirst: z.boolean().describe('The rule would be the first for its kind of resource, so all that no rule allows would be denied'),
  isLast: z.boolean().describe('It is the last rule about its kind of resource. Unless it is a closing rule, one takes its place'),
  rest: openObject({
    ...impact,
    rule: restRule,
    amqpRules: z.array(restRule).default([]).describe('Rules that keep queues and exchanges open; save them before `rule`'),
    widensAccess: z.boolean().describe('The rule also opens streams, queues or exchanges that rules of another kind keep closed now'),
  })
    .nullable()
    .describe('For a first rule, or with `allowRest`: the rules that allow everything else, and the effect of all together'),
  silent: silentField,
});
export type RuleTestAnswer = Infer<typeof ANSWER>;
export type RestRule = NonNullable<RuleTestAnswer['rest']>['rule'];

const ruleAsk = {
  name: z.string().min(1).max(255).describe('Name of the rule'),
  tenant: tenantAsk,
  limit: z.int().min(1).max(100).default(10).describe('Maximum number of affected clients to name'),
};

export const RULE_PUT_TEST = defineQuestion({
  name: 'acl-put-test',
  summary: 'Shows which connected clients a new or changed access rule would cut off, without saving it',
  asks: z.strictObject({
    ...ruleAsk,
    permission: z.enum(['allow', 'deny']).describe('Effect of the rule'),
    filter: z.string().min(1).max(65_535).describe('Topic filter; for other resources a name, a prefix such as billing-*, or *'),
    actions: z.string().max(1000).default('publish,subscribe').describe('Actions, separated by commas'),
    principalKind: z.enum(['user', 'client', 'address', 'any', 'role']).default('any').describe('What the rule selects clients by'),
    principal: z.string().max(255).default('').describe('User name, role, client id, or IP address or network'),
    order: z.int().min(0).default(100).describe('Rules with a lower order are checked first'),
    qos: z
      .string()
      .regex(/^([012](,[012]){0,2})?$/, 'must be QoS levels separated by commas, such as 1,2')
      .default('')
      .describe('QoS levels, separated by commas; empty for all'),
    retain: z.enum(['any', 'retained', 'plain']).default('any').describe('Applies to retained publishes, to the others, or to both'),
    allowRest: z.stringbool().or(z.boolean()).optional().describe('Fills `rest` even if the rule is not the first of its kind'),
  }),
  answers: ANSWER,
  http: { method: 'GET', path: '/acl-rules/{name}/put-test' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
/** The fields of a rule, flat so that they fit into a query string. */
export type RulePutTestAsk = AskOf<typeof RULE_PUT_TEST>;

export const RULE_DELETE_TEST = defineQuestion({
  name: 'acl-delete-test',
  summary: 'Shows which connected clients would be cut off if an access rule were deleted, without deleting it',
  asks: z.strictObject(ruleAsk),
  answers: ANSWER,
  http: { method: 'GET', path: '/acl-rules/{name}/delete-test' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type RuleDeleteTestAsk = AskOf<typeof RULE_DELETE_TEST>;
