import { Option } from 'commander';
import { MESSAGE_EXPLAIN, type MessageExplainAsk, type MessageExplanation } from '../../admin/questions/message-explain.js';
import { EXPLAIN } from '../../admin/questions/mqtt-explain.js';
import { PAGE_MAX } from '../../admin/questions/question.js';
import { SINK_EXPLAIN, type SinkExplanation } from '../../admin/questions/sink-explain.js';
import { MESSAGE_STATES } from '../../base/message-states.js';
import { EXIT } from '../command-line.js';
import { RemoteError } from '../control-client.js';
import { columns, json, numberText, printable, timeText } from './columns.js';
import { CLIENT_EXPLAIN_VERB } from './mqtt/explain.js';
import { joinSilence, warnOfSilence } from './node-client.js';
import { questionVerb } from './question-verb.js';
import { limit, type RunCall, type Verb, type VerbForm } from './verb.js';

const SINK_EXPLAIN_VERB = questionVerb('explain', SINK_EXPLAIN, {
  flags: { stream: '--stream <name>', sink: '--sink <name>' },
  examples: ['explain --topic sensors/17', 'explain --stream orders --partition 0 --offset 42 --sink warehouse'],
  text: explanationText,
});

/** It explains what a client receives of a topic, or follows a stored message to the sessions and into the sinks. */
export const EXPLAIN_VERB: Verb = {
  verb: 'explain',
  summary: 'Explain why a client or a sink does or does not get a message',
  covers: [...CLIENT_EXPLAIN_VERB.covers, ...SINK_EXPLAIN_VERB.covers, EXPLAIN, MESSAGE_EXPLAIN],
  form: (): VerbForm => {
    const ofClient = CLIENT_EXPLAIN_VERB.form();
    const ofSinks = SINK_EXPLAIN_VERB.form();
    const sinkOptions = ofSinks.options.filter(({ long }) => !ofClient.options.some((option) => option.long === long));
    return {
      description: `${ofClient.description}. With the place of a record, list the MQTT sessions that have acknowledged it or still wait, and follow it into the sinks. With --topic alone, follow the topic's newest message into the sinks`,
      args: [],
      options: [
        ...ofClient.options.map((option) => option.makeOptionMandatory(false)),
        ...sinkOptions.map((option) => (option.long === '--sink' ? option.conflicts('client') : option)),
        new Option('--state <state>', 'with a place: only the sessions in this state').choices(MESSAGE_STATES).conflicts(['topic', 'sink']),
        limit(),
      ],
      examples: [ofClient.examples[0], 'explain --stream commands --partition 0 --offset 42 --state waiting', ofSinks.examples[1]],
      prepare: (args, flags) => {
        if (flags.topic === undefined && flags.stream === undefined) return "required option '--topic <topic>' not specified";
        const { tenant, stream, partition, offset, client: clientId, state } = flags;
        if (flags.topic === undefined && flags.sink === undefined) {
          const { data } = MESSAGE_EXPLAIN.asks.safeParse({ tenant, stream, partition, offset, clientId, state });
          return data === undefined
            ? 'a record is named by --stream, --partition and --offset'
            : (call) => explainPlace(call, data, Number(flags.limit));
        }
        if (clientId !== undefined && (stream ?? partition ?? offset) !== undefined)
          return 'with --client, pass either --topic or the place of a record';
        return (flags.client === undefined ? ofSinks : ofClient).prepare(args, flags);
      },
    };
  },
};

async function explainPlace(call: RunCall, ask: MessageExplainAsk, rowsMax: number): Promise<number> {
  const { node, form, terminal } = call;
  const { tenant, stream, partition, offset } = ask;
  const place = { stream, partition, offset };
  const [ofSinks, ofSessions] = await Promise.allSettled([
    ask.clientId === undefined ? node.put(SINK_EXPLAIN, { tenant, ...place }) : null,
    readSessions(call, ask, rowsMax),
  ]);
  // A tenant need not have a sink, and a record that a sink reads need not be an MQTT message.
  const [sinks, sessions] = [
    unlessMissing(ofSinks),
    ofSinks.status === 'fulfilled' && ofSinks.value !== null ? unlessMissing(ofSessions) : settled(ofSessions),
  ];
  const record = sinks?.record ?? { ...place, topic: sessions?.message.topic ?? null, timestampMs: sessions?.message.timestampMs ?? 0 };
  const explanation = {
    record,
    sinks: sinks?.sinks ?? [],
    moreSinks: sinks?.moreSinks ?? 0,
    ...joinSilence(...[sinks, sessions].filter((part) => part !== null)),
  };
  await terminal.out(
    form === 'json' ? json({ ...explanation, sessions }) : explanationText(explanation) + (sessions === null ? '' : sessionsText(sessions)),
  );
  return warnOfSilence(terminal, explanation) ? EXIT.failure : EXIT.ok;
}

function settled<Value>(result: PromiseSettledResult<Value>): Value {
  if (result.status === 'rejected') throw result.reason;
  return result.value;
}

/** Returns null if the subject does not exist, or not all nodes can answer yet. */
function unlessMissing<Value>(result: PromiseSettledResult<Value>): Value | null {
  const code = result.status === 'rejected' && result.reason instanceof RemoteError ? result.reason.code : null;
  return code === 'RMQ-1023' || code === 'RMQ-1036' ? null : settled(result);
}

async function readSessions({ node }: RunCall, ask: MessageExplainAsk, rowsMax: number): Promise<MessageExplanation> {
  let all = await node.put(MESSAGE_EXPLAIN, { ...ask, limit: Math.min(rowsMax, PAGE_MAX) });
  while (all.next !== null && all.items.length < rowsMax) {
    const page = await node.put(MESSAGE_EXPLAIN, { ...ask, after: all.next, limit: Math.min(rowsMax - all.items.length, PAGE_MAX) });
    all = { ...page, items: [...all.items, ...page.items], ...joinSilence(all, page) };
  }
  return all;
}

function sessionsText({ note, counts, items, total }: MessageExplanation): string {
  const sums = MESSAGE_STATES.filter((state) => counts[state] > 0).map((state) => `${numberText(counts[state])} ${state}`);
  if (sums.length === 0) return `\n${note || 'No MQTT session that had subscribed to the topic is left.'}\n`;
  const rows = items.map(({ clientId, isConnected, state, why }) => [clientId, isConnected ? 'connected' : 'offline', state, why]);
  const more =
    items.length < total ? `Showing ${numberText(items.length)} of ${numberText(total)}; use --limit or --state to see others.\n` : '';
  return `\nMQTT sessions: ${sums.join(', ')}\n${columns(['CLIENT ID', 'CLIENT', 'MESSAGE', 'WHY'], rows)}${more}`;
}

function explanationText({ record: { stream, partition, offset, topic, timestampMs }, sinks, moreSinks }: SinkExplanation): string {
  const lines = [
    `Stream ${stream}, partition ${partition}, offset ${offset}, time ${timeText(timestampMs)}${topic === null ? '' : `, topic ${topic}`}`,
    ...sinks.flatMap(({ name, verdict, sentences }) => ['', `${name}: ${verdict}`, ...sentences.map((sentence) => `  ${sentence}`)]),
    ...(moreSinks === 0 ? [] : ['', `${moreSinks} more sinks are not shown; choose one with --sink.`]),
  ];
  return `${lines.map(printable).join('\n')}\n`;
}
