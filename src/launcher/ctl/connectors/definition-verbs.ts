import { Option } from 'commander';
import { type ConnectorAsk, SINK_PROPOSE_TABLE, SINKS, SOURCES } from '../../../admin/questions/connectors.js';
import { EXIT } from '../../command-line.js';
import { counted, json } from '../columns.js';
import { newPasswordIn } from '../password-file.js';
import { appendList, type RunCall, type TenantFlag, tenant, type Verb, verb } from '../verb.js';
import { findingsText, isValidSql, lines, mistakeText } from './findings-text.js';
import { type SqlFlags, sqlOf, sqlOptions, textIn } from './given-text.js';

/* The commands create, update and test of sinks and sources, and propose-table. They have the same flags. */

export type Kind = 'sink' | 'source';
type Action = 'create' | 'update' | 'test';

interface DefinitionFlags extends TenantFlag, SqlFlags {
  readonly to?: string;
  /** The time of a sink, or the URL of a source. */
  readonly from?: string;
  readonly until?: string;
  readonly filter?: readonly string[];
  readonly stream?: readonly string[];
  readonly rule?: string;
  readonly table?: string;
  readonly qos0?: string;
  readonly option?: readonly string[];
  readonly optionFile?: readonly string[];
  readonly secret?: readonly string[];
  readonly unset?: readonly string[];
  readonly passwordFile?: string;
  readonly secretUrl?: boolean;
  readonly paused?: boolean;
  readonly test?: boolean;
}

/** The options that have a flag of their own. */
const SHORTHANDS = ['table', 'qos0'] as const;
/** How the four databases and their writers say that a table is missing. */
const MISSING_TABLE = /\btable .* does(?: not|n't) exist|UNKNOWN_TABLE/i;

const EXAMPLES: Readonly<Record<Kind, Readonly<Record<Action, readonly [string, ...string[]]>>>> = {
  sink: {
    create: [
      "sink create readings --to postgresql://iot@localhost/iot --filter 'sensors/#' --table readings --secret password=db",
      'sink create history --to file:///var/lib/archive --stream orders --from 7d --until now',
      'sink create alerts --to topic:alerts/hot --rule hot',
    ],
    update: [
      'sink update readings --table readings_v2',
      'sink update readings --sql-file readings.sql',
      'sink update readings --unset linger',
    ],
    test: [
      'sink test readings',
      'sink test readings --table readings_v2',
      "sink test hook --to http://localhost:3000/in --filter 'sensors/#'",
    ],
  },
  source: {
    create: [
      'source create orders --from kafka://localhost:19092 --option topic=orders --option to_stream=orders',
      'source create pushed --from http: --secret token=push --option to_topic=pushed/readings',
      'source create pushed --from http: --secret token=push --option to_stream=pushed --paused',
    ],
    update: [
      'source update orders --option to_stream=sales',
      'source update orders --password-file password.txt',
      'source update orders --secret password=kafka',
    ],
    test: ['source test orders', 'source test orders --password-file password.txt', 'source test orders -o json'],
  },
};

export function definitionVerb(kind: Kind, action: Action): Verb {
  const questions = kind === 'sink' ? SINKS : SOURCES;
  const summaries = {
    create: `Test the connection, and create a ${kind}`,
    update: `Change a ${kind}; it keeps its position, and what you do not name`,
    test: `Test the connection of a ${kind}, or of a definition that is not saved`,
  };
  return verb<DefinitionFlags>({
    verb: action,
    summary: summaries[action],
    args: ['<name>'],
    options: [
      ...(kind === 'sink' ? sinkOptions(action) : [new Option('--from <url>', 'URL of the system to read from')]),
      ...sharedOptions(kind, action),
    ],
    examples: EXAMPLES[kind][action],
    covers: [questions[action]],
    faultOf: (_args, flags) => faultOfFlags(kind, action, flags),
    async run(call, [name], flags) {
      const ask = askOf(kind, name, flags);
      if (ask.sql && !(await isValidSql(call, ask.tenant, ask.sql))) return EXIT.failure;
      if (action === 'test') return await runTest(call, kind, ask);
      const saving = { ...ask, shouldTest: flags.test !== false, isPaused: flags.paused };
      const saved = await call.node.put(questions[action], saving).catch(async (error: unknown) => {
        if (kind === 'sink' && error instanceof Error) await offerTable(call, ask, error.message);
        throw error;
      });
      await call.terminal.out(call.form === 'json' ? json(saved) : lines(saved.text) + findingsText(saved));
      return EXIT.ok;
    },
  });
}

export function proposeTableVerb(): Verb {
  return verb<DefinitionFlags>({
    verb: 'propose-table',
    summary: 'Print a CREATE TABLE statement that fits recent messages',
    args: ['<name>'],
    options: [...sinkOptions('test'), ...sharedOptions('sink', 'test')],
    examples: [
      "sink propose-table readings --to postgresql://iot@localhost/iot --filter 'sensors/#' --table readings",
      'sink propose-table readings --table readings_v2',
      'sink propose-table readings --table latest --option upsert_key=topic',
    ],
    covers: [SINK_PROPOSE_TABLE],
    faultOf: (_args, flags) => faultOfFlags('sink', 'test', flags),
    async run({ node, terminal, form }, [name], flags) {
      const proposal = await node.put(SINK_PROPOSE_TABLE, askOf('sink', name, flags));
      await terminal.out(form === 'json' ? json(proposal) : lines(...proposal.statement.split('\n')));
      if (form !== 'json') terminal.err(lines(...proposal.notes));
      return EXIT.ok;
    },
  });
}

/** Proposes a table if the connection test found none. Without a proposal, the test's own error says enough. */
async function offerTable({ node, terminal, form }: RunCall, ask: ConnectorAsk, fault: string): Promise<void> {
  if (form === 'json' || !MISSING_TABLE.test(fault)) return;
  const proposal = await node.put(SINK_PROPOSE_TABLE, ask).catch(() => null);
  if (proposal === null) return;
  const { examined, statement, notes } = proposal;
  terminal.err(
    lines(`The table is missing. This one is proposed from ${counted(examined, 'recent message')}:`, ...statement.split('\n'), ...notes),
  );
}

async function runTest(call: RunCall, kind: Kind, ask: ConnectorAsk): Promise<number> {
  const { node, terminal, form } = call;
  const result = await node.put((kind === 'sink' ? SINKS : SOURCES).test, ask);
  const { mistake, connectionFault } = result;
  if (form === 'json') await terminal.out(json(result));
  else if (mistake !== null) terminal.err(mistakeText(mistake, ''));
  else if (connectionFault !== null) terminal.err(lines(`the connection test failed: ${connectionFault}`));
  else await terminal.out(lines('the connection test passed') + findingsText(result));
  if (kind === 'sink' && connectionFault !== null) await offerTable(call, ask, connectionFault);
  const refusesMessages = (result.preview?.refused ?? 0) > 0;
  return mistake === null && connectionFault === null && !refusesMessages ? EXIT.ok : EXIT.failure;
}

function repeated(flags: string, help: string): Option {
  return new Option(flags, `${help}; may be repeated`).argParser((text, previous: readonly string[] | undefined) => [
    ...(previous ?? []),
    text,
  ]);
}

function sinkOptions(action: Action): Option[] {
  const from = new Option(
    '--from <time>',
    'where to begin: earliest, an age such as 7d, or a time such as 2026-03-01T12:00Z; default: now',
  );
  return [
    new Option('--to <url>', 'URL of the target; topic:TEMPLATE and stream:NAME republish'),
    repeated('--filter <filter>', 'topic filter of the messages to write'),
    new Option('--stream <name>', 'stream to write; may be repeated').argParser(appendList),
    ...sqlOptions(),
    new Option('--rule <name>', 'name of a rule, instead of SQL'),
    new Option('--table <name>', 'same as --option table=NAME'),
    new Option('--qos0 <boolean>', 'store the QoS 0 messages of its topics (default: true); same as --option qos0=BOOLEAN').choices([
      'true',
      'false',
    ]),
    ...(action === 'update' ? [] : [from]),
    new Option('--until <time>', 'leave out records from this time on: now, an age, a time, or never'),
  ];
}

function sharedOptions(kind: Kind, action: Action): Option[] {
  return [
    repeated('--option <name=value>', `option of the type, as \`${kind} types TYPE\` lists them`),
    repeated('--option-file <name=file>', 'option whose value is in a file, such as tls_ca'),
    repeated('--secret <name=secret>', 'take password, url or a secret option from the secret with this name'),
    new Option('--password-file <file>', 'file with the password in its first line; - reads standard input'),
    new Option('--secret-url', 'store the whole URL as a secret; default: if it seems to contain a token'),
    new Option('--no-secret-url', 'show the path and query of the URL'),
    action === 'create' ? new Option('--paused', 'create it paused') : repeated('--unset <name>', 'remove an option or secret'),
    ...(action === 'test' ? [] : [new Option('--no-test', 'do not test the connection')]),
    tenant(),
  ];
}

/** A malformed pair is not repeated, because it may contain a secret. */
function faultOfFlags(kind: Kind, action: Action, flags: DefinitionFlags): string | null {
  const { option = [], optionFile = [], secret = [], unset = [] } = flags;
  const pairs = [...option, ...optionFile, ...secret];
  if (!pairs.every((pair) => /^[\w.-]+=/.test(pair))) return '--option, --option-file and --secret take the form name=value';
  const shorthands = [...SHORTHANDS.filter((name) => flags[name] !== undefined), ...(flags.passwordFile === undefined ? [] : ['password'])];
  const names = [...pairs.map((pair) => split(pair)[0]), ...unset, ...shorthands];
  const twice = names.find((name, index) => names.indexOf(name) < index);
  if (twice !== undefined) return `${twice} is given twice`;
  if (action !== 'create') return null;
  const urlFlag = kind === 'sink' ? 'to' : 'from';
  if (flags[urlFlag] === undefined && !names.includes('url')) return `--${urlFlag} <url> is missing`;
  const input = flags.filter ?? flags.stream ?? flags.sql ?? flags.sqlFile ?? flags.rule;
  return kind === 'sink' && input === undefined ? 'say what to write with --filter, --stream, --sql, --sql-file or --rule' : null;
}

function askOf(kind: Kind, name: string, flags: DefinitionFlags): ConnectorAsk {
  const { option = [], optionFile = [], secret = [], unset = [], passwordFile, from, until, rule } = flags;
  const options = new Map<string, string | null>(option.map(split));
  for (const [key, path] of optionFile.map(split)) options.set(key, textIn(path));
  for (const key of unset) options.set(key, null);
  for (const shorthand of SHORTHANDS) if (flags[shorthand] !== undefined) options.set(shorthand, flags[shorthand]);
  if (passwordFile !== undefined) options.set('password', newPasswordIn(passwordFile));
  return {
    ...{ tenant: flags.tenant, name, isConfined: false, isUrlSecret: flags.secretUrl },
    ...{ options: Object.fromEntries(options), secrets: Object.fromEntries(secret.map(split)) },
    ...(kind === 'source'
      ? { url: from }
      : { url: flags.to, filters: flags.filter, streams: flags.stream, sql: sqlOf(flags), rule, from, until }),
  };
}

function split(pair: string): [name: string, value: string] {
  const equals = pair.indexOf('=');
  return [pair.slice(0, equals), pair.slice(equals + 1)];
}
