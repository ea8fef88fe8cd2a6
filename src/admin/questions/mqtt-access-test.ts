import { z } from 'zod';
import { ACCESS_ACTION_WORDS, type AccessAction } from '../../base/access-actions.js';
import { type Question, tenantAsk } from './question.js';

/* What the rules of access come to: whether somebody may do something, and which rule decides. */

export interface AccessTestAsk {
  readonly tenant: string;
  /** Empty: nobody in particular, and so are clientId and address. */
  readonly user: string;
  readonly clientId: string;
  readonly address: string;
  readonly action: AccessAction;
  /** Or the name of the stream, group or transactional id. */
  readonly topic: string;
  readonly qos: 0 | 1 | 2;
  readonly retain: boolean;
}

export interface AccessTestAnswer {
  /** `partly`, of a filter: it may be subscribed to, and messages of some of its topics are kept back. */
  readonly verdict: 'allow' | 'deny' | 'partly';
  /** Names of those that decide, in their order. Empty: no rule is about it. */
  readonly rules: readonly string[];
  readonly sentence: string;
  /** What the topic becomes by topic rewrite; rules are asked about this. Empty: rewrite refuses it. */
  readonly topic: string;
  /** It is about a client that is connected, as it came in; else about what was asked. */
  readonly isOfSession: boolean;
}

const who = z.string().max(65_535).default('');

export const ACCESS_TEST: Question<AccessTestAsk, AccessTestAnswer> = {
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
  }),
  answers: z.looseObject({
    verdict: z.enum(['allow', 'deny', 'partly']),
    rules: z.array(z.string()),
    sentence: z.string(),
    topic: z.string(),
    isOfSession: z.boolean(),
  }),
  http: { method: 'GET', path: '/acl-test', formerPath: '/mqtt/acl-test' },
};

export interface FirstRuleAsk {
  readonly tenant: string;
  /** An action of the rule, which says what kind of thing it is about. */
  readonly action: AccessAction;
}

export interface FirstRuleAnswer {
  /** The tenant has no rule about this kind of thing, so a new one denies everything that it does not allow. */
  readonly isFirst: boolean;
  /** Connected clients to which that would apply; 0 if it is not the first rule. */
  readonly clients: number;
}

export const FIRST_RULE_TEST: Question<FirstRuleAsk, FirstRuleAnswer> = {
  name: 'mqtt-acl-first-test',
  summary: 'Tests whether a new access rule would be the first of its kind, and how many connected clients it would restrict',
  asks: z.strictObject({
    tenant: tenantAsk,
    action: z.enum(ACCESS_ACTION_WORDS).default('publish').describe('An action of the rule'),
  }),
  answers: z.looseObject({ isFirst: z.boolean(), clients: z.int() }),
  http: { method: 'GET', path: '/acl-first-test', formerPath: '/mqtt/acl-first-test' },
};
