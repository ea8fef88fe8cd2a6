import { RETAINED_CLEAR, RETAINED_DELETE, RETAINED_LIST, RETAINED_SHOW, type RetainedRow } from '../../../admin/questions/mqtt-retained.js';
import { bytesText, counted, facts, secondText } from '../columns.js';
import { deleteToEnd } from '../long-deletion.js';
import { questionVerb } from '../question-verb.js';
import type { VerbGroup } from '../verb.js';

export const RETAINED: VerbGroup = {
  topic: 'retained',
  summary: 'Retained messages',
  verbs: [
    questionVerb('mqtt retained list', RETAINED_LIST, {
      args: ['filter'],
      examples: ['mqtt retained list', "mqtt retained list 'site/+/state'", 'mqtt retained list -o json --limit 1000'],
      columns: ['topic', 'qos', 'bytes', 'receivedAtMs', ['EXPIRES', expiryText]],
    }),
    questionVerb('mqtt retained show', RETAINED_SHOW, {
      examples: [
        'mqtt retained show site/1/state',
        'mqtt retained show site/1/state --tenant acme',
        'mqtt retained show site/1/state -o json',
      ],
      json: ({ message }) => message,
      text: ({ message }, { topic }) =>
        facts([
          ['Topic', topic],
          ['QoS', String(message.qos)],
          ['Received', secondText(message.receivedAtMs)],
          ['Expires', expiryText(message)],
          ['Bytes', bytesText(message.bytes)],
          ['Payload', typeof message.payload === 'string' ? message.payload : `base64 ${message.payload.base64}`],
        ]),
    }),
    questionVerb('mqtt retained delete', RETAINED_DELETE, {
      confirm: ({ topic }) => `Delete the retained message of ${topic}?`,
      examples: [
        'mqtt retained delete site/1/state',
        'mqtt retained delete site/1/state --yes',
        'mqtt retained delete site/1/state --tenant acme --yes -o json',
      ],
    }),
    questionVerb('mqtt retained clear', RETAINED_CLEAR, {
      confirm: ({ filter }) => `Delete all retained messages that match ${filter}?`,
      flags: { resume: null },
      request: (call, ask) => deleteToEnd(call, RETAINED_CLEAR, ask, deletedText),
      text: (answer) => `${deletedText(answer)}\n`,
      examples: ["mqtt retained clear 'site/1/#'", "mqtt retained clear '#' --yes", "mqtt retained clear 'site/+/state' --yes -o json"],
    }),
  ],
};

function deletedText({ deleted }: { readonly deleted: number }): string {
  return `deleted ${counted(deleted, 'retained message')}`;
}

function expiryText({ expiresAtMs }: RetainedRow): string {
  return expiresAtMs === null ? 'never' : secondText(expiresAtMs);
}
