import { FOLLOW, type FollowAnswer } from '../../../admin/questions/mqtt-follow.js';
import { columns, numberText, printable } from '../columns.js';
import { questionVerb } from '../question-verb.js';
import type { Verb } from '../verb.js';

export const FOLLOW_VERB: Verb = questionVerb('follow', FOLLOW, {
  args: ['topic', 'payload'],
  flags: { qos: '-q, --qos <qos>', retain: '-r, --retain', clientId: '--as <client>' },
  examples: ["follow site/1/commands 'reboot'", "follow site/1/state 'on' --as sensor-17", "follow site/1/state 'on' --qos 0 -o json"],
  text: pageText,
  hasFailed: ({ isPublished }) => !isPublished,
});

function pageText({ isPublished, rule, topic, stream, storedMs, receivers, more, silent }: FollowAnswer): string {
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
    ...(receivers.length === 0 ? ['No client is subscribed.'] : []),
    ...(silent.length === 0 ? [] : [`Shards that did not answer: ${silent.join(', ')}. Their receivers are missing.`]),
  ];
  const table = rows.length === 0 ? '' : `\n${columns(['CLIENT', 'OUTCOME', '>TIME', 'REASON'], rows)}`;
  return `${lines.map(printable).join('\n')}\n${table}${more === 0 ? '' : `and ${numberText(more)} more\n`}`;
}

function msText(ms: number | null): string {
  return ms === null ? '-' : `${ms.toFixed(ms < 10 ? 2 : 0)} ms`;
}
