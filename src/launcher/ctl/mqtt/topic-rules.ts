import { AUTO_SUBSCRIPTIONS, TOPIC_REWRITES } from '../../../admin/questions/mqtt-rules.js';
import { questionVerb } from '../question-verb.js';
import type { VerbGroup } from '../verb.js';
import { optionsText } from './delivery.js';

/* Layouts of the commands for rules that change what MQTT clients publish and subscribe to. */

export const REWRITES: VerbGroup = {
  topic: 'rewrite',
  summary: 'Topic rewrite rules, which rename the topics that clients use',
  verbs: [
    questionVerb('mqtt rewrite list', TOPIC_REWRITES.list, {
      examples: ['mqtt rewrite list', 'mqtt rewrite list --tenant acme', 'mqtt rewrite list -o json'],
      columns: ['order', 'name', 'tenant', 'action', 'filter', 'pattern', 'target'],
    }),
    questionVerb('mqtt rewrite add', TOPIC_REWRITES.put, {
      description:
        'Topics that match both the filter and the regular expression are replaced by the target. In the target, $1 is the first capture ' +
        "group, and ${clientid} and ${username} are the client's identifier and user name",
      examples: [
        "mqtt rewrite add old-names 'old/#' '^old/(.+)$' 'new/$1'",
        "mqtt rewrite add per-client 'state' '^state$' 'devices/${clientid}/state' --action publish",
        "mqtt rewrite add y-to-z 'y/+/z/#' '^y/(.+)/z/(.+)$' 'y/z/$2' --order 10 --tenant acme",
      ],
    }),
    questionVerb('mqtt rewrite delete', TOPIC_REWRITES.delete, {
      confirm: ({ name }) => `Delete the topic rewrite "${name}"?`,
      examples: [
        'mqtt rewrite delete old-names',
        'mqtt rewrite delete old-names --yes',
        'mqtt rewrite delete old-names --tenant acme --yes',
      ],
    }),
  ],
};

export const AUTO_SUBSCRIBE: VerbGroup = {
  topic: 'auto-subscribe',
  summary: 'Subscriptions that the broker makes for each client that connects',
  verbs: [
    questionVerb('mqtt auto-subscribe list', AUTO_SUBSCRIPTIONS.list, {
      examples: ['mqtt auto-subscribe list', 'mqtt auto-subscribe list --tenant acme', 'mqtt auto-subscribe list -o json'],
      columns: ['name', 'tenant', 'filter', 'qos', ['OPTIONS', optionsText], 'retainHandling'],
    }),
    questionVerb('mqtt auto-subscribe add', AUTO_SUBSCRIPTIONS.put, {
      description: 'It applies to each client that connects from now on',
      flags: { qos: '-q, --qos <qos>' },
      examples: [
        "mqtt auto-subscribe add commands 'commands/${clientid}/#'",
        'mqtt auto-subscribe add news news/all --qos 0 --retain-handling 1',
        "mqtt auto-subscribe add inbox 'users/${username}/inbox' --qos 2 --tenant acme",
      ],
    }),
    questionVerb('mqtt auto-subscribe delete', AUTO_SUBSCRIPTIONS.delete, {
      description: 'Existing sessions keep the subscription',
      confirm: ({ name }) => `Delete the auto-subscription "${name}"?`,
      examples: [
        'mqtt auto-subscribe delete news',
        'mqtt auto-subscribe delete news --yes',
        'mqtt auto-subscribe delete news --tenant acme --yes',
      ],
    }),
  ],
};
