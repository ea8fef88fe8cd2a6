import { Option } from 'commander';
import {
  type DryRunAnswer,
  type DryRunAsk,
  RULE_CREATE,
  RULE_DELETE,
  RULE_LIST,
  RULE_SHOW,
  RULE_TEST,
  RULE_UPDATE,
} from '../../../admin/questions/sql-rules.js';
import { EXIT } from '../../command-line.js';
import { sections } from '../answer-text.js';
import { counted, facts, json } from '../columns.js';
import { questionVerb } from '../question-verb.js';
import { type TenantFlag, tenant, type Verb, type VerbGroup, verb, wholeNumber } from '../verb.js';
import { findingsText, isValidSql, lines, mistakeText, payloadText, placeText } from './findings-text.js';
import { type SqlFlags, sqlOf, sqlOptions } from './given-text.js';

/* The command group `rule`. */

const EXAMPLE_SQL = `'SELECT payload.temp AS temp FROM "sensors/#" WHERE payload.temp > 30'`;
const SQL_SHOWN = 100;

function saveVerb(action: 'create' | 'update', summary: string): Verb {
  const question = action === 'create' ? RULE_CREATE : RULE_UPDATE;
  return verb<SqlFlags & TenantFlag>({
    verb: action,
    summary,
    args: ['<name>'],
    options: [...sqlOptions(), tenant()],
    examples: [
      `rule ${action} hot --sql ${EXAMPLE_SQL}`,
      `rule ${action} hot --sql-file hot.sql`,
      `rule ${action} hot --sql-file - --tenant acme`,
    ],
    covers: [question],
    faultOf: (_args, { sql, sqlFile }) => (sql || sqlFile ? null : 'give the rule with --sql or --sql-file'),
    async run(call, [name], flags) {
      const sql = sqlOf(flags) ?? '';
      if (!(await isValidSql(call, flags.tenant, sql))) return EXIT.failure;
      const saved = await call.node.put(question, { tenant: flags.tenant, name, sql });
      await call.terminal.out(call.form === 'json' ? json(saved) : lines(saved.text) + findingsText(saved));
      return EXIT.ok;
    },
  });
}

function resultsText({ results }: DryRunAnswer, isSample: boolean): string {
  if (results.length === 0)
    return lines(isSample ? 'The rule does not read this topic.' : 'No stored record matches; try a sample with --topic and --payload.');
  const rowCount = results.reduce((sum, { rows }) => sum + rows.length, 0);
  const faultCount = results.filter(({ fault }) => fault !== null).length;
  return lines(
    ...results.flatMap((result) => [
      `${isSample ? 'sample' : placeText(result)}  ${result.topic ?? '-'}  ${payloadText(result)}`,
      ...result.rows.map((row) => `  ${row}`),
      result.fault === null ? result.rows.length === 0 && '  not selected' : `  dead letter: ${result.fault}`,
    ]),
    `${counted(results.length, 'record')}, ${counted(rowCount, 'row')}, ${counted(faultCount, 'dead letter')}`,
  );
}

const TEST_VERB = verb<SqlFlags & Omit<DryRunAsk, 'sql' | 'name'>>({
  verb: 'test',
  summary: 'Show the rows that a rule would write for stored records or a sample message',
  args: ['[name]'],
  options: [
    ...sqlOptions(),
    new Option('--sink <name>', 'test what this sink selects').default(''),
    new Option('--last <count>', 'number of the newest matching records').argParser(wholeNumber).default(10),
    new Option('--topic <topic>', 'use a sample message with this topic instead').default(''),
    new Option('--payload <text>', 'payload of the sample').default(''),
    new Option('--encoding <encoding>', 'encoding of that payload').choices(['text', 'base64']).default('text'),
    new Option('--client-id <id>', 'client identifier of the sample').default(''),
    new Option('--user <name>', 'user name of the sample').default(''),
    tenant(),
  ],
  examples: [
    `rule test --sql ${EXAMPLE_SQL}`,
    `rule test hot --topic sensors/7 --payload '{"temp": 35}'`,
    'rule test --sink readings --last 100',
  ],
  covers: [RULE_TEST],
  faultOf: ([name], { sql, sqlFile, sink }) =>
    [name, sql, sqlFile, sink].filter(Boolean).length === 1 && !/\s/.test(name ?? '')
      ? null
      : 'give one of these: the name of a rule, --sql, --sql-file or --sink',
  async run({ node, terminal, form }, [name = ''], flags) {
    const { sink, last, topic, payload, encoding, clientId, user } = flags;
    const sql = sqlOf(flags) ?? '';
    const run = await node.put(RULE_TEST, { tenant: flags.tenant, name, sql, sink, last, topic, payload, encoding, clientId, user });
    if (form === 'json') await terminal.out(json(run));
    else if (run.mistake !== null) terminal.err(mistakeText(run.mistake, sql));
    else await terminal.out(sections(resultsText(run, topic !== ''), topic === '' && findingsText(run)));
    return run.mistake === null ? EXIT.ok : EXIT.failure;
  },
});

export const RULE_VERBS: VerbGroup = {
  topic: 'rule',
  summary: 'Rules in SQL that select and reshape the messages of sinks',
  verbs: [
    TEST_VERB,
    saveVerb('create', 'Create a rule that sinks can use'),
    questionVerb('rule list', RULE_LIST, {
      columns: [
        'name',
        'tenant',
        'origin',
        'usedBy',
        ['SQL', ({ sql }) => sql.slice(0, SQL_SHOWN).replace(/\s+/g, ' ') + (sql.length > SQL_SHOWN ? '...' : '')],
      ],
    }),
    questionVerb('rule show', RULE_SHOW, {
      text: (rule) =>
        sections(
          facts([
            ['name', rule.name],
            ['tenant', rule.tenant],
            ['origin', rule.origin],
            ['used by', rule.usedBy.join(', ') || '-'],
          ]),
          lines(...rule.sql.replaceAll('\t', '  ').split(/\r?\n/)),
        ),
    }),
    saveVerb('update', 'Change a rule for all sinks that use it'),
    questionVerb('rule delete', RULE_DELETE),
  ],
};
