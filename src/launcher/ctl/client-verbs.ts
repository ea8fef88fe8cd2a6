import { CLIENT_DETAILS, CLIENTS, type ClientDetails, type ConnectedClient, DISCONNECT } from '../../admin/questions/clients.js';
import { TOPIC_DETAILS, TOPIC_TREE, type TopicDetails } from '../../admin/questions/topics.js';
import { sections, tableText, valueText } from './answer-text.js';
import { bytesText, durationText, facts, numberText, rateText, secondText } from './columns.js';
import { questionVerb } from './question-verb.js';
import type { VerbGroup } from './verb.js';

/* Layouts of the commands about the clients and topics of all protocols. */

export const CLIENT_VERBS: VerbGroup = {
  topic: 'client',
  summary: 'Connected clients of all protocols',
  verbs: [
    questionVerb('client list', CLIENTS, {
      examples: [
        'client list --sort messagesInRate --limit 10',
        "client list --match 'sensor-*' --address '10.0.*'",
        'client list --protocol kafka --user billing -o json',
      ],
      columns: [
        'clientId',
        'protocol',
        'tenant',
        ['USER', ({ user, hasOtherUsers }) => `${user || '-'}${hasOtherUsers ? ',...' : ''}`],
        ['ADDRESS', ({ address, hasOtherAddresses }) => `${address || '-'}${hasOtherAddresses ? ',...' : ''}`],
        'connections',
        ['>IN/S', 'messagesInRate'],
        ['>OUT/S', 'messagesOutRate'],
        ['>BYTES IN', 'bytesInRate'],
        'queued',
        'drops',
        'refused',
      ],
    }),
    questionVerb('client show', CLIENT_DETAILS, {
      flags: { allowUnknown: null },
      examples: ['client show sensor-17', 'client show billing-1 --protocol kafka', 'client show sensor-17 --tenant acme -o json'],
      text: clientText,
    }),
    questionVerb('client disconnect', DISCONNECT, {
      confirm: ({ clientId }) => `Disconnect "${clientId}"?`,
      examples: [
        'client disconnect sensor-17',
        'client disconnect rdkafka --address 10.0.0.7 --yes',
        'client disconnect sensor-17 --tenant acme --yes -o json',
      ],
    }),
  ],
};

export const TOPIC_VERBS: VerbGroup = {
  topic: 'topic',
  summary: 'MQTT and Kafka topics, by message rate',
  verbs: [
    questionVerb('topic list', TOPIC_TREE, {
      args: ['prefix'],
      examples: ['topic list', 'topic list site/3/', "topic list --match '*/state' --sort bytesRate -o json"],
      columns: [
        ['TOPIC', ({ topic, hasChildren }) => (hasChildren ? `${topic}/` : topic)],
        ['>MESSAGES/S', 'messagesRate'],
        ['>BYTES', 'bytesRate'],
        ['LAST MESSAGE', 'lastAtMs'],
      ],
    }),
    questionVerb('topic show', TOPIC_DETAILS, {
      examples: ['topic show orders', 'topic show site/3/state --tenant acme', 'topic show orders -o json'],
      text: topicText,
    }),
  ],
};

function clientText({ clientId, tenant, protocol, state, client, backlog, queues = [], ...details }: ClientDetails): string {
  const parts = [
    [backlog.stored, 'stored'],
    [backlog.queued, 'queued'],
    [backlog.inFlight, 'in flight'],
    [backlog.lag, 'consumer lag'],
  ] as const;
  const named = parts.flatMap(([count, name]) => (count === 0 ? [] : [`${numberText(count)} ${name}`]));
  if (backlog.oldestMs !== null) named.push(`oldest ${durationText(backlog.oldestMs)}`);
  return sections(
    facts([
      ['Client', clientId],
      ['Tenant', tenant],
      ['Protocol', `${protocol} ${client?.protocolVersion ?? ''}`],
      ['State', client === null ? state : `${state} since ${secondText(client.connectedAtMs)}`],
      ...(client === null ? [] : trafficFacts(client)),
      ['Backlog', `${numberText(backlog.total)}${backlog.isMore ? '+' : ''}${named.length === 0 ? '' : ` (${named.join(', ')})`}`],
      ...(details.otherProtocols.length === 0 ? [] : [['Same id in', `${details.otherProtocols.join(', ')}; use --protocol`] as const]),
    ]),
    details.uses.length > 0 && tableText(details.uses, ['action', 'name', 'qos', ['>MESSAGES/S', 'messagesRate'], 'access']),
    details.hasMoreUses && 'The client uses more topics or streams than are listed.\n',
    details.assignments.length > 0 && tableText(details.assignments, ['group', 'stream', 'partitions', 'lag']),
    queues.length > 0 && tableText(queues, [['QUEUE', 'name'], 'ready', 'unacknowledged']),
    details.connections.length > 0 &&
      tableText(details.connections, [
        'address',
        'port',
        'user',
        'listener',
        ['TLS', 'isEncrypted'],
        'software',
        'shard',
        ['SINCE', 'connectedAtMs'],
      ]),
  );
}

function trafficFacts(client: ConnectedClient): (readonly [string, string])[] {
  return [
    ['User', client.user || 'none'],
    ['Received', trafficText(client.messagesIn, client.bytesIn, client.messagesInRate, client.bytesInRate)],
    ['Sent', trafficText(client.messagesOut, client.bytesOut, client.messagesOutRate, client.bytesOutRate)],
    ['Dropped', numberText(client.drops)],
    ['Refused', numberText(client.refused)],
  ];
}

export function trafficText(messages: number, bytes: number, messageRate: number, byteRate: number): string {
  return `${numberText(messages)} messages, ${bytesText(bytes)}; now ${rateText(messageRate)} messages/s, ${bytesText(byteRate)}/s`;
}

function topicText({ topic, tenant, stream, messagesRate, bytesRate, lastAtMs, writers, readers }: TopicDetails): string {
  const clients = [...writers.map((row) => ({ ...row, role: 'writes' })), ...readers.map((row) => ({ ...row, role: 'reads' }))];
  return sections(
    facts([
      ['Topic', topic],
      ['Tenant', tenant],
      ['Stream', stream ?? 'none'],
      ['Rate', `${rateText(messagesRate)} messages/s, ${bytesText(bytesRate)}/s`],
      ['Last message', valueText('lastAtMs', lastAtMs)],
    ]),
    clients.length > 0 && tableText(clients, ['clientId', 'protocol', 'role', ['>MESSAGES/S', 'messagesRate']]),
  );
}
