import {
  AMQP_CHANNEL_LIST,
  AMQP_CONNECTION_CLOSE,
  AMQP_CONNECTION_LIST,
  AMQP_CONSUMER_LIST,
  AMQP_USAGE_LIST,
} from '../../../admin/questions/amqp-connections.js';
import {
  AMQP_PUBLISH,
  AMQP_QUEUE_DECLARE,
  AMQP_QUEUE_DELETE,
  AMQP_QUEUE_LIST,
  AMQP_QUEUE_PURGE,
  AMQP_QUEUE_SHOW,
  AMQP_TAKE,
  type AmqpMessage,
} from '../../../admin/questions/amqp-queues.js';
import {
  AMQP_BINDING_ADD,
  AMQP_BINDING_LIST,
  AMQP_BINDING_REMOVE,
  AMQP_EXCHANGE_DECLARE,
  AMQP_EXCHANGE_DELETE,
  AMQP_EXCHANGE_DEPENDENTS,
  AMQP_EXCHANGE_LIST,
  AMQP_EXCHANGE_SHOW,
  AMQP_POLICY_DELETE,
  AMQP_POLICY_LIST,
  AMQP_POLICY_PUT,
  AMQP_ROUTE_EXPLAIN,
} from '../../../admin/questions/amqp-routing.js';
import { answerText, sections, valueText } from '../answer-text.js';
import { facts, printable } from '../columns.js';
import { questionVerb } from '../question-verb.js';
import { isListed } from '../upserts.js';
import type { VerbGroup } from '../verb.js';
import { ACCESS_GROUPS, sentence } from './access-verbs.js';
import { EXPORT_VERB, IMPORT_VERB } from './definitions.js';
import { MOVE_VERB } from './move.js';

/* Layouts of the commands below `robust-ctl amqp`. */

const IN_VHOST = { tenant: '--vhost <name>' } as const;
/** An operator has all permissions, so the commands offer no user to act as. */
const ACTING = { ...IN_VHOST, user: null } as const;
const OF_CONNECTIONS = { ...IN_VHOST, clientId: '--client <id>', username: '--user <name>' } as const;

function tableCell(table: object): string {
  return Object.keys(table).length === 0 ? '-' : JSON.stringify(table);
}

/** Shows tables of arguments on one line each, with their names as they are. */
function factsOf(row: object, ...tables: readonly string[]): string {
  return answerText(
    Object.fromEntries(Object.entries(row).map(([name, value]) => [name, tables.includes(name) ? tableCell(value) : value])),
  );
}

function features(flags: Readonly<Record<string, boolean>>): string {
  return valueText(
    '',
    Object.keys(flags).filter((name) => flags[name]),
  );
}

const QUEUES: VerbGroup = {
  topic: 'queue',
  summary: 'Queues',
  verbs: [
    questionVerb('amqp queue list', AMQP_QUEUE_LIST, {
      flags: { ...IN_VHOST, hasCounts: null },
      examples: ['amqp queue list', 'amqp queue list --sort ready --limit 10', "amqp queue list --vhost shop --match 'orders.*' -o json"],
      columns: [
        'name',
        'vhost',
        'type',
        ['>READY', 'ready'],
        ['>UNACKED', 'unacknowledged'],
        ['>CONSUMERS', 'consumers'],
        ['>SIZE', 'readyBytes'],
        ['FEATURES', (row) => features({ durable: row.isDurable, exclusive: row.isExclusive, 'auto-delete': row.isAutoDelete })],
        'policy',
      ],
    }),
    questionVerb('amqp queue show', AMQP_QUEUE_SHOW, { flags: IN_VHOST, text: (queue) => factsOf(queue, 'arguments', 'effectivePolicy') }),
    questionVerb('amqp queue declare', AMQP_QUEUE_DECLARE, {
      flags: ACTING,
      examples: [
        'amqp queue declare orders',
        `amqp queue declare orders --arguments '{"x-queue-type": "quorum"}'`,
        'amqp queue declare orders --vhost shop',
      ],
      text: sentence,
    }),
    MOVE_VERB,
    questionVerb('amqp queue purge', AMQP_QUEUE_PURGE, { flags: ACTING, text: sentence }),
    questionVerb('amqp queue delete', AMQP_QUEUE_DELETE, { flags: ACTING, text: sentence }),
  ],
};

const EXCHANGES: VerbGroup = {
  topic: 'exchange',
  summary: 'Exchanges',
  verbs: [
    questionVerb('amqp exchange list', AMQP_EXCHANGE_LIST, {
      flags: IN_VHOST,
      columns: [
        ['NAME', ({ name }) => name || '(default)'],
        'vhost',
        'type',
        ['FEATURES', (row) => features({ durable: row.isDurable, 'auto-delete': row.isAutoDelete, internal: row.isInternal })],
        'policy',
        ['ARGUMENTS', (row) => tableCell(row.arguments)],
        ['IN/S', ({ rates }) => String(rates?.incoming ?? '-')],
      ],
    }),
    questionVerb('amqp exchange show', AMQP_EXCHANGE_SHOW, { flags: IN_VHOST, text: (exchange) => factsOf(exchange, 'arguments') }),
    questionVerb('amqp exchange declare', AMQP_EXCHANGE_DECLARE, {
      flags: ACTING,
      examples: [
        'amqp exchange declare events --type topic',
        `amqp exchange declare jobs --arguments '{"alternate-exchange": "unrouted"}'`,
        'amqp exchange declare audit --type fanout --internal --vhost shop',
      ],
      text: sentence,
    }),
    questionVerb('amqp exchange dependents', AMQP_EXCHANGE_DEPENDENTS, { flags: IN_VHOST }),
    questionVerb('amqp exchange delete', AMQP_EXCHANGE_DELETE, { flags: ACTING, text: sentence }),
  ],
};

const BINDINGS: VerbGroup = {
  topic: 'binding',
  summary: 'Bindings from exchanges to queues and to other exchanges',
  verbs: [
    questionVerb('amqp binding list', AMQP_BINDING_LIST, {
      flags: IN_VHOST,
      columns: [
        'source',
        'routingKey',
        ['KIND', 'destinationKind'],
        'destination',
        'vhost',
        ['ARGUMENTS', (row) => tableCell(row.arguments)],
      ],
    }),
    questionVerb('amqp binding add', AMQP_BINDING_ADD, {
      args: ['source', 'destination', 'routingKey'],
      flags: ACTING,
      examples: [
        "amqp binding add events orders 'order.#'",
        `amqp binding add amq.headers reports --arguments '{"format": "pdf"}'`,
        "amqp binding add events audit '#' --destination-kind exchange",
      ],
      text: sentence,
    }),
    questionVerb('amqp binding remove', AMQP_BINDING_REMOVE, {
      args: ['source', 'destination', 'routingKey'],
      flags: { ...ACTING, propertiesKey: null },
      text: sentence,
    }),
  ],
};

const POLICIES: VerbGroup = {
  topic: 'policy',
  summary: 'Policies, which configure queues and exchanges by name',
  verbs: [
    questionVerb('amqp policy list', AMQP_POLICY_LIST, {
      flags: IN_VHOST,
      columns: ['name', 'vhost', 'isOperator', 'pattern', 'applyTo', 'priority', ['DEFINITION', (row) => tableCell(row.definition)]],
    }),
    questionVerb('amqp policy put', AMQP_POLICY_PUT, {
      exists: (call, [name], { vhost = '/', operator = false }) =>
        isListed(
          call,
          AMQP_POLICY_LIST,
          {},
          (row) => row.name === name && row.isOperator === operator && (row.vhost === vhost || row.tenant === vhost),
        ),
      flags: IN_VHOST,
      examples: [
        `amqp policy put bounded '^orders' '{"max-length": 100000}' --apply-to queues`,
        `amqp policy put retries '^jobs' '{"dead-letter-exchange": "failed"}' --priority 5`,
        `amqp policy put cap '.*' '{"message-ttl": 86400000}' --operator --apply-to queues`,
      ],
      text: sentence,
    }),
    questionVerb('amqp policy delete', AMQP_POLICY_DELETE, { flags: IN_VHOST, text: sentence }),
  ],
};

const CLIENTS: readonly VerbGroup[] = [
  {
    topic: 'connection',
    summary: 'Connections',
    verbs: [
      questionVerb('amqp connection list', AMQP_CONNECTION_LIST, {
        flags: OF_CONNECTIONS,
        columns: ['connection', ['CLIENT', 'clientId'], 'user', 'vhost', 'protocol', 'state', 'channels', ['SINCE', 'connectedAtMs']],
      }),
      questionVerb('amqp connection close', AMQP_CONNECTION_CLOSE, {
        flags: OF_CONNECTIONS,
        examples: [
          "amqp connection close --connection '10.0.0.7:50412 -> 10.0.0.1:5672'",
          "amqp connection close --user billing --reason 'password changed' --yes",
          'amqp connection close --client worker-3 --vhost shop',
        ],
        confirm: () => 'Close the AMQP connections that match?',
        text: sentence,
      }),
    ],
  },
  {
    topic: 'channel',
    summary: 'Channels',
    verbs: [
      questionVerb('amqp channel list', AMQP_CHANNEL_LIST, {
        flags: OF_CONNECTIONS,
        columns: ['connection', 'number', 'user', 'vhost', 'consumers', 'prefetch', ['>UNACKED', 'unacknowledged'], 'unconfirmed'],
      }),
    ],
  },
  {
    topic: 'consumer',
    summary: 'Consumers of queues',
    verbs: [
      questionVerb('amqp consumer list', AMQP_CONSUMER_LIST, {
        flags: OF_CONNECTIONS,
        columns: ['queue', 'vhost', 'tag', ['CLIENT', 'clientId'], 'connection', 'channel', 'prefetch', ['>UNACKED', 'unacknowledged']],
      }),
    ],
  },
  {
    topic: 'usage',
    summary: 'Connections, channels and consumers by vhost',
    verbs: [
      questionVerb('amqp usage list', AMQP_USAGE_LIST, { flags: IN_VHOST, columns: ['vhost', 'connections', 'channels', 'consumers'] }),
    ],
  },
];

function messageText({ exchange, routingKey, isRedelivered, properties, encoding, payload }: AmqpMessage): string {
  return facts([
    ['Exchange', exchange || '(default)'],
    ['Routing key', routingKey],
    ['Redelivered', valueText('', isRedelivered)],
    ['Properties', tableCell(properties)],
    [encoding === 'text' ? 'Payload' : 'Payload (base64)', payload],
  ]);
}

export const AMQP: VerbGroup = {
  topic: 'amqp',
  summary: "AMQP: queues, exchanges, bindings, policies, permissions, and RabbitMQ's definitions",
  verbs: [
    questionVerb('amqp publish', AMQP_PUBLISH, {
      flags: { ...ACTING, exchange: '-e, --exchange <name>' },
      examples: [
        'amqp publish orders hello',
        `amqp publish --exchange events order.created '{"id": 7}'`,
        `amqp publish orders hello --properties '{"priority": 5, "headers": {"source": "operator"}}'`,
      ],
      text: sentence,
      hasFailed: ({ isRouted }) => !isRouted,
    }),
    questionVerb('amqp get', AMQP_TAKE, {
      description: 'Messages that are put back keep their place, and are marked as redelivered',
      flags: ACTING,
      examples: ['amqp get orders', 'amqp get orders --count 10 -o json', 'amqp get orders --mode remove'],
      text: ({ messages }) => sections(...messages.map(messageText)) || 'The queue has no ready messages.\n',
    }),
    questionVerb('amqp explain', AMQP_ROUTE_EXPLAIN, {
      args: ['exchange', 'routingKey'],
      flags: IN_VHOST,
      examples: ['amqp explain events order.created', "amqp explain '' orders", `amqp explain amq.headers --headers '{"format": "pdf"}'`],
      text: ({ sentences }) => `${sentences.map(printable).join('\n')}\n`,
    }),
    EXPORT_VERB,
    IMPORT_VERB,
  ],
  groups: [QUEUES, EXCHANGES, BINDINGS, POLICIES, ...CLIENTS, ...ACCESS_GROUPS],
};
