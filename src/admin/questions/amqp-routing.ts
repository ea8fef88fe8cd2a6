import * as z from 'zod';
import type { BindingRow, PolicyRow } from '../../protocols/amqp/operator/ports.js';
import type { Infer } from '../../settings/infer.js';
import { DECLARED, flagAsk, inVhostFields, matchAsk, NAME_LENGTH_MAX, nameAsk, TABLE, tableAsk, userAsk, vhostAsk } from './amqp-fields.js';
import { DONE, defineQuestion, openObject, pageAsk, pageOf, tenantPatternAsk } from './question.js';

/* AMQP exchanges, bindings and policies. */

export type AmqpExchange = Infer<typeof exchangeRow>;
export type AmqpPolicy = PolicyRow;
export type AmqpBinding = BindingRow;

/** The default exchange has the empty name. */
const anyName = z.string().max(NAME_LENGTH_MAX);
const exchangeAsk = { tenant: vhostAsk, name: anyName.describe('Name of the exchange') };
const exchangeCounters = openObject({
  incoming: z.number().describe('Messages from publishers, other exchanges and MQTT topics, and dead letters'),
  unroutable: z.number().describe('Incoming messages that reached no destination'),
});
const exchangeRow = openObject({
  ...inVhostFields,
  name: z.string(),
  type: z.string(),
  isDurable: z.boolean(),
  isAutoDelete: z.boolean(),
  isInternal: z.boolean(),
  arguments: TABLE,
  policy: z.string().nullable(),
  totals: exchangeCounters.optional().describe('Message counters of the running nodes; absent if they were not requested'),
  rates: exchangeCounters.optional().describe('Messages per second, as the average of the last ten seconds'),
});

export const AMQP_EXCHANGE_LIST = defineQuestion({
  name: 'amqp-exchange-list',
  summary: 'Lists AMQP exchanges',
  asks: z.strictObject({ ...pageAsk, tenant: tenantPatternAsk, match: matchAsk, hasCounts: flagAsk('Count messages', true) }),
  answers: pageOf(exchangeRow),
  http: { method: 'GET', path: '/amqp/exchanges' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const AMQP_EXCHANGE_SHOW = defineQuestion({
  name: 'amqp-exchange-show',
  summary: 'Shows one AMQP exchange',
  asks: z.strictObject(exchangeAsk),
  answers: exchangeRow,
  http: { method: 'GET', path: '/amqp/exchanges/{name}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const AMQP_EXCHANGE_DECLARE = defineQuestion({
  name: 'amqp-exchange-declare',
  summary: 'Creates an AMQP exchange, unless an equal one exists',
  asks: z.strictObject({
    ...exchangeAsk,
    type: anyName.default('direct').describe('Type: direct, fanout, topic, headers, x-consistent-hash or x-delayed-message'),
    isDurable: flagAsk('Keep the exchange over a restart', true),
    isAutoDelete: flagAsk('Delete the exchange with the last binding from it'),
    isInternal: flagAsk('Take messages only from other exchanges'),
    arguments: tableAsk('Arguments such as alternate-exchange'),
    user: userAsk,
  }),
  answers: DECLARED,
  http: { method: 'PUT', path: '/amqp/exchanges/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_EXCHANGE_DELETE = defineQuestion({
  name: 'amqp-exchange-delete',
  summary: 'Deletes an AMQP exchange with its bindings',
  asks: z.strictObject({ ...exchangeAsk, ifUnused: flagAsk('Refuse if there are bindings from the exchange'), user: userAsk }),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/exchanges/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_EXCHANGE_DEPENDENTS = defineQuestion({
  name: 'amqp-exchange-dependents',
  summary: 'Shows the queues and exchanges that need an exchange without being bound to it',
  asks: z.strictObject(exchangeAsk),
  answers: openObject({
    queues: z.array(z.string()).describe('The first 20 queues that have it as their dead-letter exchange'),
    exchanges: z.array(z.string()).describe('The first 20 exchanges that have it as their alternate exchange'),
    total: z.int().describe('Number of all such queues and exchanges'),
  }),
  http: { method: 'GET', path: '/amqp/exchanges/{name}/dependents' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

const kind = z.enum(['queue', 'exchange']);
const kindAsk = kind.default('queue').describe('Whether the destination is a queue or an exchange');
const bindingAsk = {
  tenant: vhostAsk,
  source: anyName.describe('Exchange that the messages come from'),
  destination: anyName.describe('Queue or exchange that gets them'),
  destinationKind: kindAsk,
  routingKey: anyName.default('').describe('Routing key or pattern'),
  arguments: tableAsk('Arguments, such as the headers that must match'),
  user: userAsk,
};

export const AMQP_BINDING_LIST = defineQuestion({
  name: 'amqp-binding-list',
  summary: 'Lists AMQP bindings, without the implicit ones of the default exchange',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantPatternAsk,
    source: anyName.nullable().default(null).describe('Only bindings from this exchange'),
    destination: anyName.nullable().default(null).describe('Only bindings to this queue or exchange'),
    destinationKind: kindAsk,
  }),
  answers: pageOf(
    openObject({
      ...inVhostFields,
      source: z.string(),
      destinationKind: kind,
      destination: z.string(),
      routingKey: z.string(),
      arguments: TABLE,
      propertiesKey: z.string().describe('Distinguishes bindings that have the same source and destination'),
    }),
  ),
  http: { method: 'GET', path: '/amqp/bindings' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const AMQP_BINDING_ADD = defineQuestion({
  name: 'amqp-binding-add',
  summary: 'Binds a queue or an exchange to an exchange',
  asks: z.strictObject(bindingAsk),
  answers: openObject({ text: z.string(), propertiesKey: z.string() }),
  http: { method: 'POST', path: '/amqp/bindings' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_BINDING_REMOVE = defineQuestion({
  name: 'amqp-binding-remove',
  summary: 'Removes an AMQP binding',
  asks: z.strictObject({
    ...bindingAsk,
    propertiesKey: z.string().max(1024).default('').describe('Key from the list of bindings, in place of routing key and arguments'),
  }),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/bindings' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_ROUTE_EXPLAIN = defineQuestion({
  name: 'amqp-explain',
  summary: 'Explains which queues a message would reach, without sending one',
  asks: z.strictObject({
    tenant: vhostAsk,
    exchange: anyName.default('').describe('Exchange; the default one has the empty name'),
    routingKey: anyName.default('').describe('Routing key'),
    headers: tableAsk('Headers of the message'),
  }),
  answers: openObject({
    verdict: z.enum(['yes', 'later', 'no']).describe('Whether the message reaches a queue; `later`: a delayed exchange holds it back'),
    queues: z.array(z.string()),
    sentences: z.array(z.string()),
  }),
  http: { method: 'GET', path: '/amqp/explain' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const APPLY_TO = z.enum(['all', 'exchanges', 'queues', 'classic_queues', 'quorum_queues', 'streams']);
const policyAsk = {
  tenant: vhostAsk,
  name: nameAsk('Name of the policy'),
  isOperator: flagAsk('It is an operator policy, which caps what policies and arguments ask for'),
};

export const AMQP_POLICY_LIST = defineQuestion({
  name: 'amqp-policy-list',
  summary: 'Lists policies and operator policies',
  asks: z.strictObject({ ...pageAsk, tenant: tenantPatternAsk }),
  answers: pageOf(
    openObject({
      ...inVhostFields,
      name: z.string(),
      isOperator: z.boolean(),
      pattern: z.string(),
      applyTo: APPLY_TO,
      priority: z.number(),
      definition: TABLE,
    }),
  ),
  http: { method: 'GET', path: '/amqp/policies' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const AMQP_POLICY_PUT = defineQuestion({
  name: 'amqp-policy-put',
  summary: 'Creates or replaces a policy, which configures the queues and exchanges whose names match',
  asks: z.strictObject({
    ...policyAsk,
    pattern: z.string().max(4096).describe('Regular expression for the names'),
    definition: z.record(z.string(), z.unknown()).describe('Keys such as max-length, message-ttl and dead-letter-exchange'),
    applyTo: APPLY_TO.default('all').describe('What it applies to'),
    priority: z.int().default(0).describe('Of several matching policies, the one with the highest priority applies'),
    expected: TABLE.nullable()
      .optional()
      .describe('Fail unless the policy still has these values of the fields above; null: fail if it exists'),
  }),
  answers: DECLARED,
  http: { method: 'PUT', path: '/amqp/policies/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const AMQP_POLICY_DELETE = defineQuestion({
  name: 'amqp-policy-delete',
  summary: 'Deletes a policy',
  asks: z.strictObject(policyAsk),
  answers: DONE,
  http: { method: 'DELETE', path: '/amqp/policies/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});
