import { CLIENT_EXPLAIN, type ExplainAnswer, type ExplainAsk } from '../../../admin/questions/mqtt-explain.js';
import { printable, timeText } from '../columns.js';
import { type Layout, questionVerb } from '../question-verb.js';
import type { Verb } from '../verb.js';

/** The dashboard has the same words: dashboard/texts/en.ts. */
export const VERDICTS: Readonly<Record<ExplainAnswer['verdict'], string>> = {
  yes: 'The client gets messages of this topic.',
  partly: 'The client gets messages of this topic, but perhaps not all.',
  later: 'Messages of this topic wait for the client.',
  no: 'The client does not get messages of this topic.',
};
export const PUBLISHING: typeof VERDICTS = {
  yes: 'Its own messages to this topic are accepted.',
  partly: 'Its own messages to this topic are accepted, but not all.',
  later: 'Its own messages to this topic are accepted slowly.',
  no: 'Its own messages to this topic are refused.',
};
/** What a client did last. */
const EVENTS_SHOWN = 20;

const LAYOUT: Layout<ExplainAsk, ExplainAnswer> = {
  args: [],
  flags: { clientId: '--client <id>', topic: '--topic <topic>' },
  examples: [
    'explain --client sensor-17 --topic commands/sensor-17',
    'explain --client sensor-17 --topic commands/all --tenant acme',
    'explain --client billing-1 --topic orders -o json',
  ],
  text: pageText,
  hasFailed: () => false,
};

export const CLIENT_EXPLAIN_VERB: Verb = questionVerb<ExplainAsk, ExplainAnswer>('explain', CLIENT_EXPLAIN, LAYOUT);

function pageText({ verdict, sentences, publishing, isRetained, events, shard }: ExplainAnswer): string {
  const lines = [VERDICTS[verdict], ...sentences];
  if (isRetained) lines.push('The topic has a retained message. Clients get it when they subscribe, depending on Retain Handling.');
  if (shard !== null) lines.push(`Its session is on shard ${shard}.`);
  const shown = events.slice(-EVENTS_SHOWN).map(({ atMs, kind, detail }) => `  ${timeText(atMs)}  ${kind}  ${printable(detail)}`);
  const history = shown.length === 0 ? [] : ['', 'Recent activity:', ...shown];
  const published = publishing === null ? [] : ['', PUBLISHING[publishing.verdict], ...publishing.sentences];
  return `${[...[...lines, ...published].map(printable), ...history].join('\n')}\n`;
}
