import * as z from 'zod';
import { ACCESS_ACTION_WORDS } from '../../base/access-actions.js';
import { type AnswerOf, type AskOf, defineQuestion, openObject, tenantAsk } from './question.js';

/* What the rules of access come to: whether somebody may do something, and which rule decides. */

const who = z.string().max(65_535).default('');

export const ACCESS_TEST = defineQuestion({
  name: 'mqtt-acl-test',
  summary: 'Tests whether a client may use a topic, stream, consumer group or transactional id, and names the rule that decides',
  asks: z.strictObject({
    tenant: tenantAsk,
    user: who.describe('User name; anonymous by default'),
    clientId: who.describe('Client id; without a user and address, those of the connected client with this id are used'),
    address: who.describe('IP address of the client'),
    action: z.enum(ACCESS_ACTION_WORDS).describe('Action to test'),
    topic: z
      .string()
      .min(1)
      .max(65_535)
      .describe('Topic, topic filter of a subscription, or name of a stream, consumer group or transactional id'),
    qos: z.literal([0, 1, 2]).default(0).describe('QoS of the publish or subscription'),
    retain: z.stringbool().or(z.boolean()).default(false).describe('Tests a publish with the retain flag'),
    roles: z.string().max(4096).optional().describe('Roles in addition to those of the user, separated by commas'),
  }),
  answers: openObject({
    verdict: z.enum(['allow', 'deny', 'partly']).describe('`partly`: the subscription is allowed, but some of its topics are withheld'),
    rules: z.array(z.string()).describe('Names of the deciding rules, in evaluation order; empty if no rule applies'),
    sentence: z.string(),
    topic: z.string().describe('The topic after topic rewrite, which the rules are applied to; empty if the rewrite refuses it'),
    isOfSession: z.boolean().describe('True if the identity of a connected client was tested instead of the given fields'),
    roles: z.array(z.string()).default([]).describe('Roles with which the client was tested'),
  }),
  http: { method: 'GET', path: '/acl-test' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type AccessTestAsk = AskOf<typeof ACCESS_TEST>;
export type AccessTestAnswer = AnswerOf<typeof ACCESS_TEST>;

export const FIRST_RULE_TEST = defineQuestion({
  name: 'mqtt-acl-first-test',
  summary: 'Tests whether a new access rule would be the first of its kind, and how many connected clients it would restrict',
  asks: z.strictObject({
    tenant: tenantAsk,
    action: z.enum(ACCESS_ACTION_WORDS).default('publish').describe('An action of the rule'),
  }),
  answers: openObject({
    isFirst: z.boolean().describe('The tenant has no rule for this kind of resource, so a new one denies all that it does not allow'),
    clients: z.int().describe('Connected clients that the first rule would apply to; 0 if it is not the first'),
  }),
  http: { method: 'GET', path: '/acl-first-test' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type FirstRuleAsk = AskOf<typeof FIRST_RULE_TEST>;
export type FirstRuleAnswer = AnswerOf<typeof FIRST_RULE_TEST>;
