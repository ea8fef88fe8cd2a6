import { FOLLOW, type FollowAnswer, type FollowAsk, MESSAGE_FOLLOW } from '../../../admin/questions/mqtt-follow.js';
import { tableText } from '../answer-text.js';
import { columns, numberText, printable } from '../columns.js';
import { type Layout, questionVerb } from '../question-verb.js';
import type { Verb } from '../verb.js';

const LAYOUT: Layout<FollowAsk, FollowAnswer> = {
  args: ['topic', 'payload'],
  flags: { qos: '-q, --qos <qos>', retain: '-r, --retain', clientId: '--as <client>' },
  examples: ["follow site/1/commands 'reboot'", "follow site/1/state 'on' --as sensor-17", "follow site/1/state 'on' --qos 0 -o json"],
  text: pageText,
  hasFailed: ({ isPublished }) => !isPublished,
};

export const FOLLOW_VERB: Verb = { ...questionVerb('follow', MESSAGE_FOLLOW, LAYOUT), covers: [MESSAGE_FOLLOW, FOLLOW] };

function pageText({
  isPublished,
  rule,
  topic,
  stream,
  storedMs,
  receivers,
  more,
  groups,
  moreGroups,
  silent,
  silentNames,
}: FollowAnswer): string {
  if (!isPublished) return `${printable(`Not published to ${topic}: ${rule}.`)}\n`;
  const stored =
    stream === null
      ? 'No stream stores it.'
      : `Stored in stream ${stream.name}, partition ${stream.partition}, offset ${stream.offset}, after ${msText(storedMs)}.`;
  const rows = receivers.map(({ clientId, outcome, ms, why }) => [
    clientId,
    outcome === 'away' ? 'offline' : outcome,
    msText(ms),
    why === '' ? '-' : why,
  ]);
  const lines = [
    `Published to ${topic}: ${rule}.`,
    stored,
    ...(receivers.length === 0 ? [groups.length === 0 ? 'No client is subscribed.' : 'No MQTT client is subscribed.'] : []),
    ...(silent.length === 0
      ? []
      : [
          `${silentNames === undefined ? 'Shards that did not answer' : 'No answer from'}: ${[...new Set<unknown>(silentNames ?? silent)].join(', ')}. Their receivers are missing.`,
        ]),
  ];
  const table = rows.length === 0 ? '' : `\n${columns(['CLIENT', 'OUTCOME', '>TIME', 'REASON'], rows)}`;
  const readers = groups.length === 0 ? '' : `\n${tableText(groups, [['CONSUMER GROUP', 'group'], 'state', 'members', 'lag'])}`;
  return `${lines.map(printable).join('\n')}\n${table}${moreText(more)}${readers}${moreText(moreGroups)}`;
}

function moreText(count: number): string {
  return count === 0 ? '' : `and ${numberText(count)} more\n`;
}

function msText(ms: number | null): string {
  return ms === null ? '-' : `${ms.toFixed(ms < 10 ? 2 : 0)} ms`;
}
