import { DELAYED_CANCEL, DELAYED_CLEAR, DELAYED_LIST } from '../../../admin/questions/mqtt-delayed.js';
import { SHARED_GROUPS } from '../../../admin/questions/mqtt-shared.js';
import { SUBSCRIPTION_ADD, SUBSCRIPTION_LIST, SUBSCRIPTION_REMOVE } from '../../../admin/questions/mqtt-subscriptions.js';
import { TOPIC_LIST } from '../../../admin/questions/mqtt-topics.js';
import { counted } from '../columns.js';
import { questionVerb } from '../question-verb.js';
import type { VerbGroup } from '../verb.js';

/* Layouts of the commands about MQTT subscriptions, topics and delayed messages. */

export const SUBSCRIPTIONS: VerbGroup = {
  topic: 'subscription',
  summary: 'Subscriptions of sessions',
  verbs: [
    questionVerb('mqtt subscription list', SUBSCRIPTION_LIST, {
      examples: [
        'mqtt subscription list',
        'mqtt subscription list --topic site/1/pump/7/state',
        "mqtt subscription list --match 'sensor-*' --filter '$share/*' -o json",
      ],
      columns: [
        'clientId',
        'filter',
        'qos',
        ['OPTIONS', optionsText],
        ['>IDENTIFIER', ({ identifier }) => (identifier === 0 ? '-' : String(identifier))],
        'shard',
      ],
    }),
    questionVerb('mqtt subscription add', SUBSCRIPTION_ADD, {
      description: 'It applies to messages published from now on. A new session of the client does not have the subscription',
      flags: { qos: '-q, --qos <qos>', retainHandling: null },
      examples: [
        "mqtt subscription add sensor-17 'commands/17/#'",
        "mqtt subscription add sensor-17 'commands/+' --qos 2 --tenant acme",
        'mqtt subscription add sensor-17 alarms -o json',
      ],
    }),
    questionVerb('mqtt subscription remove', SUBSCRIPTION_REMOVE, {
      confirm: null,
      examples: [
        "mqtt subscription remove sensor-17 'commands/17/#'",
        'mqtt subscription remove sensor-17 alarms --tenant acme',
        'mqtt subscription remove sensor-17 alarms -o json',
      ],
    }),
  ],
};

export function optionsText({ noLocal, retainAsPublished }: { readonly noLocal: boolean; readonly retainAsPublished: boolean }): string {
  return [...(noLocal ? ['no-local'] : []), ...(retainAsPublished ? ['retain-as-published'] : [])].join(',') || '-';
}

export const SHARED: VerbGroup = {
  topic: 'shared',
  summary: 'Shared subscriptions, with their members and backlog',
  verbs: [
    questionVerb('mqtt shared list', SHARED_GROUPS, {
      examples: ['mqtt shared list', "mqtt shared list --group 'workers*'", "mqtt shared list --filter 'jobs/#' -o json"],
      columns: [
        'group',
        'filter',
        'tenant',
        'strategy',
        'members',
        ['>ONLINE', 'onlineMembers'],
        ['>PERSISTENT', 'durableMembers'],
        ['DURABLE', 'isKept'],
        ['>QUEUED', 'waiting'],
        ['>IN FLIGHT', 'inHand'],
        'oldestAtMs',
      ],
    }),
  ],
};

export const TOPICS: VerbGroup = {
  topic: 'topics',
  summary: 'Topics that had a message in the last hour',
  verbs: [
    questionVerb('mqtt topics list', TOPIC_LIST, {
      args: ['filter'],
      examples: ['mqtt topics list', "mqtt topics list 'site/#'", 'mqtt topics list -o json --limit 1000'],
      columns: ['topic', ['LAST MESSAGE', 'lastAtMs']],
    }),
  ],
};

export const DELAYED: VerbGroup = {
  topic: 'delayed',
  summary: 'Delayed messages ($delayed/...)',
  verbs: [
    questionVerb('mqtt delayed list', DELAYED_LIST, {
      args: ['filter'],
      examples: ['mqtt delayed list', "mqtt delayed list 'site/+/command'", 'mqtt delayed list -o json --limit 1000'],
      columns: [
        'id',
        'dueAtMs',
        'topic',
        'qos',
        'bytes',
        ['CLIENT', 'publisher'],
        'receivedAtMs',
        ['PAYLOAD', ({ payload = '-' }) => (typeof payload === 'string' ? payload : `base64 ${payload.base64}`).slice(0, 60)],
      ],
    }),
    questionVerb('mqtt delayed cancel', DELAYED_CANCEL, {
      confirm: ({ id }) => `Cancel the delayed message ${id}?`,
      examples: [
        'mqtt delayed cancel 00003-2-0000000000000017',
        'mqtt delayed cancel 00003-2-0000000000000017 --yes',
        'mqtt delayed cancel 00003-2-0000000000000017 --yes -o json',
      ],
    }),
    questionVerb('mqtt delayed clear', DELAYED_CLEAR, {
      confirm: ({ filter }) => `Cancel all delayed messages that match ${filter}?`,
      text: ({ cancelled }) => `cancelled ${counted(cancelled, 'delayed message')}\n`,
      examples: ["mqtt delayed clear 'site/1/#'", "mqtt delayed clear '#' --yes", "mqtt delayed clear 'site/+/command' --yes -o json"],
    }),
  ],
};
