import { EXPLAIN } from '../../admin/questions/mqtt-explain.js';
import { SINK_EXPLAIN, type SinkExplanation } from '../../admin/questions/sink-explain.js';
import { printable, timeText } from './columns.js';
import { CLIENT_EXPLAIN_VERB } from './mqtt/explain.js';
import { questionVerb } from './question-verb.js';
import type { Verb, VerbForm } from './verb.js';

const SINK_EXPLAIN_VERB = questionVerb('explain', SINK_EXPLAIN, {
  flags: { stream: '--stream <name>', sink: '--sink <name>' },
  examples: ['explain --topic sensors/17', 'explain --stream orders --partition 0 --offset 42 --sink warehouse'],
  text: explanationText,
});

/** With `--client` it explains what a client receives. Without it, it follows a stored message into the sinks. */
export const EXPLAIN_VERB: Verb = {
  verb: 'explain',
  summary: 'Explain why a client or a sink does or does not get a message',
  covers: [...CLIENT_EXPLAIN_VERB.covers, ...SINK_EXPLAIN_VERB.covers, EXPLAIN],
  form: (): VerbForm => {
    const ofClient = CLIENT_EXPLAIN_VERB.form();
    const ofSinks = SINK_EXPLAIN_VERB.form();
    const sinkOptions = ofSinks.options.filter(({ long }) => !ofClient.options.some((option) => option.long === long));
    return {
      description: `${ofClient.description}. Without --client, follow the newest message of a topic, or one record, into the sinks`,
      args: [],
      options: [
        ...ofClient.options.map((option) => option.makeOptionMandatory(false)),
        ...sinkOptions.map((option) => option.conflicts('client')),
      ],
      examples: [ofClient.examples[0], ...ofSinks.examples],
      prepare: (args, flags) => {
        if (flags.topic === undefined && flags.stream === undefined) return "required option '--topic <topic>' not specified";
        return (flags.client === undefined ? ofSinks : ofClient).prepare(args, flags);
      },
    };
  },
};

function explanationText({ record: { stream, partition, offset, topic, timestampMs }, sinks, moreSinks }: SinkExplanation): string {
  const lines = [
    `Stream ${stream}, partition ${partition}, offset ${offset}, time ${timeText(timestampMs)}${topic === null ? '' : `, topic ${topic}`}`,
    ...sinks.flatMap(({ name, verdict, sentences }) => ['', `${name}: ${verdict}`, ...sentences.map((sentence) => `  ${sentence}`)]),
    ...(moreSinks === 0 ? [] : ['', `${moreSinks} more sinks are not shown; choose one with --sink.`]),
  ];
  return `${lines.map(printable).join('\n')}\n`;
}
