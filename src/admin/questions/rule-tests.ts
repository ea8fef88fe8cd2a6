import { z } from 'zod';
import { ACCESS_ACTION_WORDS } from '../../base/access-actions.js';
import type { AffectedClient, QueueImpact } from '../../broker/operator/ports.js';
import { USE_ACTION } from './clients.js';
import type { AclRule } from './mqtt-access.js';
import { type Question, tenantAsk } from './question.js';

/* Previews of a change of access rules: which connected clients it would cut off. They change nothing. */

export interface RuleDeleteTestAsk {
  readonly name: string;
  readonly tenant: string;
  readonly limit: number;
}

/** The fields of a rule, flat so that they fit into a query string. */
export interface RulePutTestAsk extends RuleDeleteTestAsk, Pick<AclRule, 'order' | 'permission' | 'filter' | 'retain'> {
  readonly principalKind: AclRule['principal']['kind'];
  readonly principal: string;
  /** Separated by commas, as is `qos`. */
  readonly actions: string;
  readonly qos: string;
}

export interface Impact {
  /** Connected clients that now do something that would be denied. */
  readonly affected: number;
  readonly byProtocol: Readonly<Record<string, number>>;
  /** The first of them, with some of every protocol. */
  readonly items: readonly AffectedClient[];
  readonly queues: QueueImpact;
}

export interface RuleTestAnswer extends Impact {
  /** All connected clients of the tenant. */
  readonly connected: number;
  /** Connected clients that have not yet published, subscribed, produced or fetched: the effect on them is unknown. */
  readonly idle: number;
  /** It would be the first rule about its kind of resource, so everything of that kind that no rule allows would be denied. */
  readonly isFirst: boolean;
  /** No rule about its kind of resource would be left, so that kind would be open again. */
  readonly isLast: boolean;
  /** For a first rule: a second rule that allows everything else, and the effect of both together. */
  readonly rest: (Impact & { readonly rule: AclRule; readonly widensAccess: boolean }) | null;
  readonly silent: readonly number[];
}

const impact = {
  affected: z.int(),
  byProtocol: z.record(z.string(), z.int()),
  queues: z
    .looseObject({
      affected: z.int(),
      items: z.array(z.looseObject({ queue: z.string(), filter: z.string(), users: z.array(z.string()) })),
    })
    .default({ affected: 0, items: [] }),
  items: z.array(
    z.looseObject({
      clientId: z.string(),
      protocol: z.string(),
      tenant: z.string(),
      user: z.string(),
      address: z.string(),
      losses: z.array(z.looseObject({ action: USE_ACTION, name: z.string(), isPartial: z.boolean() })),
    }),
  ),
};

const ANSWER: z.ZodType<RuleTestAnswer> = z.looseObject({
  ...impact,
  connected: z.int(),
  idle: z.int(),
  isFirst: z.boolean(),
  isLast: z.boolean(),
  rest: z
    .looseObject({
      ...impact,
      rule: z.looseObject({
        tenant: z.string(),
        name: z.string(),
        order: z.int(),
        permission: z.literal('allow'),
        principal: z.looseObject({ kind: z.literal('any'), value: z.string() }),
        actions: z.array(z.enum(ACCESS_ACTION_WORDS)),
        filter: z.string(),
        qos: z.array(z.int()),
        retain: z.literal('any'),
      }),
      widensAccess: z.boolean().describe('The rule also gives Kafka clients streams that topic rules keep from them now'),
    })
    .nullable(),
  silent: z.array(z.int()),
});

const ruleAsk = {
  name: z.string().min(1).max(255).describe('Name of the rule'),
  tenant: tenantAsk,
  limit: z.int().min(1).max(100).default(10).describe('Maximum number of affected clients to name'),
};

export const RULE_PUT_TEST: Question<RulePutTestAsk, RuleTestAnswer> = {
  name: 'acl-put-test',
  summary: 'Shows which connected clients a new or changed access rule would cut off, without saving it',
  asks: z.strictObject({
    ...ruleAsk,
    permission: z.enum(['allow', 'deny']).describe('Effect of the rule'),
    filter: z.string().min(1).max(65_535).describe('Topic filter; for other resources a name, a prefix such as billing-*, or *'),
    actions: z.string().max(1000).default('publish,subscribe').describe('Actions, separated by commas'),
    principalKind: z.enum(['user', 'client', 'address', 'any']).default('any').describe('What the rule selects clients by'),
    principal: z.string().max(255).default('').describe('User name, client id, or IP address or network'),
    order: z.int().min(0).default(100).describe('Rules with a lower order are checked first'),
    qos: z
      .string()
      .regex(/^([012](,[012]){0,2})?$/, 'must be QoS levels separated by commas, such as 1,2')
      .default('')
      .describe('QoS levels, separated by commas; empty for all'),
    retain: z.enum(['any', 'retained', 'plain']).default('any').describe('Applies to retained publishes, to the others, or to both'),
  }),
  answers: ANSWER,
  http: { method: 'GET', path: '/acl-rules/{name}/put-test' },
};

export const RULE_DELETE_TEST: Question<RuleDeleteTestAsk, RuleTestAnswer> = {
  name: 'acl-delete-test',
  summary: 'Shows which connected clients would be cut off if an access rule were deleted, without deleting it',
  asks: z.strictObject(ruleAsk),
  answers: ANSWER,
  http: { method: 'GET', path: '/acl-rules/{name}/delete-test' },
};
