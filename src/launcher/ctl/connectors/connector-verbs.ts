import type { ConnectorDetails, ConnectorRow } from '../../../admin/questions/connector-forms.js';
import { type ConnectorQuestions, SINK_RETRY, SINK_SKIP, SINKS, SOURCES } from '../../../admin/questions/connectors.js';
import { PAGE_MAX } from '../../../admin/questions/question.js';
import { BrokerError } from '../../../base/errors.js';
import { EXIT } from '../../command-line.js';
import { sections, tableText } from '../answer-text.js';
import { counted, durationText, facts, json, numberText, secondText } from '../columns.js';
import { showRows } from '../pages.js';
import { questionVerb } from '../question-verb.js';
import { type Verb, type VerbGroup, verb } from '../verb.js';
import { definitionVerb, type Kind, proposeTableVerb } from './definition-verbs.js';
import { lines, payloadText, placeText } from './findings-text.js';

/* The command groups `sink` and `source`. */

function detailsText(details: ConnectorDetails): string {
  const { counts, lag, fromMs, untilMs, withoutReading, upgradeAdvice } = details;
  const isSink = details.kind === 'sink';
  const timed = (sentence: ConnectorDetails['lastError']): string =>
    sentence === null ? '' : `${secondText(sentence.atMs)} ${sentence.text}`;
  const rows: (readonly [string, string])[] = [
    ['name', details.name],
    ['tenant', details.tenant],
    ['type', details.type],
    ['url', details.url],
    ...Object.entries(details.options).map(([key, value]) => ['option', `${key}=${value.replace(/\n.*/s, ' ...')}`] as const),
    ...Object.entries(details.secrets).map(([key, name]) => ['secret', `${key}=${name}`] as const),
    ['filters', details.filters.join(', ')],
    ['streams', details.streams.join(', ')],
    ['rule', details.rule],
    ['from', isSink ? (fromMs === 0 ? 'earliest' : secondText(fromMs)) : ''],
    ['until', untilMs === null ? '' : secondText(untilMs)],
    ['defined by', details.origin === 'settings' ? 'the settings file' : ''],
    ['restricted', details.isRestricted ? 'to connectors.allow' : ''],
    ['state', `${details.state} since ${secondText(details.sinceMs)}`],
    ['node', details.node ?? ''],
    ['lag', `${counted(lag, 'record')}${details.lagMs > 0 ? `, ${durationText(details.lagMs)}` : ''}`],
    ['done', `${counted(counts.records, 'record')}${isSink ? `, ${counted(counts.rows, 'row')}` : ''}`],
    ['dead letters', `${numberText(details.deadLettersWaiting)} waiting, ${numberText(counts.deadLetters)} in all`],
    ['missed', counted(counts.missed, 'record')],
    ['expired', counts.expired === undefined ? '' : counted(counts.expired, 'record')],
    ['no reading', withoutReading ? `${counted(withoutReading.rows, 'row')}, last at ${timed(withoutReading)}` : ''],
    ['last error', timed(details.lastError)],
    ['last gap', timed(details.lastGap)],
  ];
  const behind = details.partitions.filter(({ next, end }) => next < end);
  return sections(
    facts(rows.filter(([, value]) => value !== '')),
    lines(...details.sql.replaceAll('\t', '  ').split(/\r?\n/)),
    upgradeAdvice !== undefined && lines(upgradeAdvice.text, upgradeAdvice.command),
    behind.length > 0 && tableText(behind, ['stream', 'partition', 'next', 'end', ['>LAG', ({ next, end }) => numberText(end - next)]]),
  );
}

function problemText({ state, lastError, withoutReading, upgradeAdvice }: ConnectorRow): string {
  if (state === 'unavailable' || state === 'misconfigured') return lastError?.text ?? '-';
  if (withoutReading?.isRecent) return `${counted(withoutReading.rows, 'row')} without a reading`;
  return upgradeAdvice === undefined ? '-' : 'paused by an upgrade; see `sink show`';
}

function typesVerb(kind: Kind, { types }: ConnectorQuestions): Verb {
  const all = { after: '', limit: PAGE_MAX };
  return verb({
    verb: 'types',
    summary: `List the types of ${kind}s, or the options of one`,
    args: ['[type]'],
    options: [],
    examples: [`${kind} types`, `${kind} types kafka`, `${kind} types -o json`],
    covers: [types],
    async run(call, args) {
      const wanted = args.at(0)?.toLowerCase();
      if (wanted === undefined) return await showRows(call, types, all, (rows) => tableText(rows, ['name', 'exampleUrl', 'guarantee']));
      const type = (await call.node.put(types, all)).items.find(({ name, schemes }) => name === wanted || schemes.includes(wanted));
      if (type === undefined) throw new BrokerError('RMQ-1023', `(type "${wanted}")`, { cure: `\`robust-ctl ${kind} types\` lists them` });
      const text = sections(
        facts([
          ['type', type.name],
          ['schemes', type.schemes.join(', ')],
          ['example', type.exampleUrl],
          ['guarantee', type.guarantee],
          ['secret options', type.secretOptions.join(', ') || '-'],
        ]),
        tableText(type.options, [['OPTION', 'name'], 'isRequired', 'description']),
      );
      await call.terminal.out(call.form === 'json' ? json(type) : text);
      return EXIT.ok;
    },
  });
}

function verbsOf(kind: Kind, questions: ConnectorQuestions): Verb[] {
  return [
    definitionVerb(kind, 'create'),
    questionVerb(`${kind} list`, questions.list, {
      columns: [
        ...(['name', 'tenant', 'type', 'state', 'lag'] as const),
        ['>TIME LAG', 'lagMs'],
        kind === 'sink' ? ['>ROWS', ({ counts }) => numberText(counts.rows)] : ['>RECORDS', ({ counts }) => numberText(counts.records)],
        ['>DEAD LETTERS', 'deadLettersWaiting'],
        ['ERROR', problemText],
      ],
    }),
    questionVerb(`${kind} show`, questions.show, { text: detailsText }),
    definitionVerb(kind, 'update'),
    definitionVerb(kind, 'test'),
    ...(kind === 'sink' ? [proposeTableVerb()] : []),
    questionVerb(`${kind} pause`, questions.pause),
    questionVerb(`${kind} resume`, questions.resume),
    questionVerb(`${kind} reset`, questions.reset, {
      confirm: ({ name }) => `Reset the ${kind} "${name}"? It may then repeat or skip messages.`,
    }),
    questionVerb(`${kind} delete`, questions.delete),
    typesVerb(kind, questions),
    questionVerb(`${kind} dead-letters`, questions.deadLetters, {
      columns: ['number', ['REFUSED', 'refusedAtMs'], ['RECORD', placeText], 'topic', 'reason', ['PAYLOAD', payloadText]],
    }),
    questionVerb(`${kind} discard`, questions.discard),
  ];
}

export const SINK_VERBS: VerbGroup = {
  topic: 'sink',
  summary: 'Sinks: write messages to databases, web services, files and other brokers',
  verbs: [
    ...verbsOf('sink', SINKS),
    questionVerb('sink retry', SINK_RETRY, { flags: { isForced: '--force' } }),
    questionVerb('sink skip', SINK_SKIP),
  ],
};

export const SOURCE_VERBS: VerbGroup = {
  topic: 'source',
  summary: 'Sources: take messages from Kafka, RabbitMQ and HTTP',
  verbs: verbsOf('source', SOURCES),
};
