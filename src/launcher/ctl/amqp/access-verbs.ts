import {
  AMQP_USER_DELETE,
  AMQP_USER_LIST,
  AMQP_USER_PUT,
  PERMISSION_DELETE,
  PERMISSION_LIST,
  PERMISSION_PUT,
  TOPIC_PERMISSION_DELETE,
  TOPIC_PERMISSION_LIST,
  TOPIC_PERMISSION_PUT,
  VHOST_DELETE,
  VHOST_LIST,
  VHOST_PUT,
} from '../../../admin/questions/amqp-access.js';
import { printable } from '../columns.js';
import { questionVerb } from '../question-verb.js';
import { isListed } from '../upserts.js';
import type { VerbGroup } from '../verb.js';

/* Layouts of the commands for vhosts, users and permissions. */

export function sentence({ text }: { readonly text: string }): string {
  return `${printable(text)}\n`;
}

export const ACCESS_GROUPS: readonly VerbGroup[] = [
  {
    topic: 'vhost',
    summary: 'Virtual hosts, which are tenants',
    verbs: [
      questionVerb('amqp vhost list', VHOST_LIST),
      questionVerb('amqp vhost put', VHOST_PUT, { text: sentence, exists: (call, [name]) => isListed(call, VHOST_LIST, { name }) }),
      questionVerb('amqp vhost delete', VHOST_DELETE, { text: sentence }),
    ],
  },
  {
    topic: 'user',
    summary: "Users with RabbitMQ's tags and limits",
    verbs: [
      questionVerb('amqp user list', AMQP_USER_LIST),
      questionVerb('amqp user put', AMQP_USER_PUT, {
        exists: (call, [name]) => isListed(call, AMQP_USER_LIST, { name }),
        examples: [
          'amqp user put billing --password-file billing.password',
          'amqp user put ann --password-file - --tags administrator',
          'amqp user put billing --connections-max 10 --must-exist',
        ],
        text: sentence,
      }),
      questionVerb('amqp user delete', AMQP_USER_DELETE, { text: sentence }),
    ],
  },
  {
    topic: 'permission',
    summary: 'What users may configure, write and read in a vhost',
    verbs: [
      questionVerb('amqp permission list', PERMISSION_LIST),
      questionVerb('amqp permission put', PERMISSION_PUT, {
        exists: (call, [vhost, user]) => isListed(call, PERMISSION_LIST, { vhost, user }),
        examples: [
          "amqp permission put / billing '.*' '.*' '.*'",
          "amqp permission put shop worker '^$' '^events$' '^orders'",
          "amqp permission put shop auditor '^$' '^$' '.*'",
        ],
        text: sentence,
      }),
      questionVerb('amqp permission delete', PERMISSION_DELETE, { text: sentence }),
    ],
  },
  {
    topic: 'topic-permission',
    summary: 'The routing keys that users may use with topic exchanges',
    verbs: [
      questionVerb('amqp topic-permission list', TOPIC_PERMISSION_LIST),
      questionVerb('amqp topic-permission put', TOPIC_PERMISSION_PUT, {
        exists: (call, [vhost, user, exchange]) =>
          isListed(call, TOPIC_PERMISSION_LIST, { vhost, user }, (row) => row.exchange === exchange),
        text: sentence,
      }),
      questionVerb('amqp topic-permission delete', TOPIC_PERMISSION_DELETE, { text: sentence }),
    ],
  },
];
