import { Command, CommanderError, Option } from 'commander';
import type { AnyQuestion } from '../../admin/questions/question.js';
import { isTopicAction } from '../../base/access-actions.js';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import type { SettingsInput } from '../../settings/parse.js';
import { doubtsOfStar } from '../../settings/topic-filters.js';
import { type CommandLineEnd, EXIT } from '../command-line.js';
import { COMPLETE, candidatesAfter, commandAt } from '../completion.js';
import { hideEmptyDefaults, pointToHelp } from '../help.js';
import { inputOf, outputOption, type SettingsFlags, settingsOptions, splitLine } from '../shared-options.js';
import { printable } from './columns.js';
import { commandTree, verbsOf, withQuestions } from './command-tree.js';
import type { TargetFlags } from './remote/target.js';
import { withStandardVerbs } from './standard-verbs.js';
import { suggestionsFor } from './suggestions.js';
import type { RunCall, Verb, VerbGroup } from './verb.js';

/*
  robust-ctl [group] [group] <verb> [argument]... [--context name | --server url | --config file | --data-path directory] [-o json]
*/

export interface CtlLine {
  /** Runs the command. @returns the exit code. */
  readonly run: (call: RunCall) => Promise<number>;
  /** Null if the command uses no broker. */
  readonly target: TargetFlags | null;
  /** Selects a local broker: the one that these settings would start. */
  readonly input: SettingsInput;
  readonly form: 'table' | 'json';
}

type SharedFlags = SettingsFlags & Omit<TargetFlags, 'isLocal'> & { readonly output?: string };

const LOCAL_FLAGS = ['config', 'dataPath', 'set'] as const;
const SELECTING_HELP = `
Select a local broker with --config or --data-path, and a remote one with
--context or --server. These options and -o may stand before the command.`;
const BEFORE_CONTEXT_NAME = /(^| )--context$|^context (use|show|update|delete)$/;

const FIRST_EXAMPLES = ['overview', 'stream list', 'client list --sort messagesInRate -o json'];

/**
 * @param args without the interpreter and the script.
 * @param questions returns all questions of the server. It is called only if no command of command-tree.ts matches, since loading them is slow.
 * @param contextNames is called only for shell completion.
 */
export function parseCtlLine(
  args: readonly string[],
  version: string,
  questions: () => readonly AnyQuestion[] = () => [],
  contextNames: () => readonly string[] = () => [],
): CtlLine | CommandLineEnd {
  const end = { exitCode: EXIT.ok as number, out: '', err: '' };
  let line: CtlLine | null = null;
  const isCompleting = args[0] === COMPLETE;
  const typed = isCompleting ? args.slice(1) : args;
  const { words, options, rest } = splitLine(typed);
  const branch = withStandardVerbs(commandTree(words));
  const program = new Command(branch.topic)
    .description(branch.summary)
    .version(version, '-V, --version')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        end.out += text;
      },
      writeErr: (text) => {
        end.err += text;
      },
      // A surplus word may be a password, so the error does not repeat it.
      outputError: (text, write) => write(text.replace(/^(error: too many arguments.*? but got \d+): .*/s, '$1.\n')),
    })
    .addHelpText('after', SELECTING_HELP)
    .addHelpText('after', examplesText(FIRST_EXAMPLES));
  hideEmptyDefaults(program);
  const isKnown = verbsOf(branch).some((known) => known.words.every((word, at) => words[at] === word));
  const tree = isKnown ? branch : withStandardVerbs(withQuestions(commandTree(), questions()));
  fill(program, tree, words, (found) => {
    line = found;
  });
  pointToHelp(program);
  if (isCompleting) {
    const leading = [...brokerOptions(), outputOption()];
    const candidates = BEFORE_CONTEXT_NAME.test(typed.join(' ')) ? contextNames() : candidatesAfter(program, typed, leading);
    return { ...end, out: candidates.map((word) => `${word}\n`).join('') };
  }
  const { command, depth } = commandAt(program, words);
  const isGroup = command.commands.length > 0;
  try {
    if (isGroup && depth < words.length && words[depth] !== 'help') {
      const meant = suggestionsFor(tree, words, depth).join(' or ');
      command.error(`error: unknown command '${printable(words[depth])}'${meant === '' ? '' : `\n(Did you mean ${meant}?)`}`);
    }
    program.parse([...words, ...(isGroup ? [] : options), ...rest], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    end.exitCode = error.exitCode === 0 ? EXIT.ok : EXIT.usage;
    return end;
  }
  return line ?? end;
}

export function isCtlLine(parsed: CtlLine | CommandLineEnd): parsed is CtlLine {
  return 'run' in parsed;
}

/** Defines only the commands that the arguments name or that help may list: deriving the flags of all others would slow down every call. */
function fill(command: Command, { verbs, groups = [] }: VerbGroup, args: readonly string[], take: (line: CtlLine) => void): void {
  for (const group of groups) {
    const below = command.command(group.topic).summary(group.summary).description(group.summary);
    if (!args.slice(0, 2).includes(group.topic)) continue; // The second word: `help stream`.
    below.addHelpText('after', () => {
      const pages = verbsOf(group).slice(0, 3);
      return examplesText(pages.map(({ page }) => page.form().examples[0]));
    });
    fill(below, group, args.slice(args.indexOf(group.topic) + 1), take);
  }
  const named = [...groups.map(({ topic }) => topic), ...verbs.map(({ verb }) => verb)].find((word) => word === args[0]);
  for (const page of verbs) {
    const below = command.command(page.verb).summary(page.summary);
    if (named === undefined || named === page.verb) define(below, page, take);
  }
}

function define(command: Command, page: Verb, take: (line: CtlLine) => void): void {
  const { description, args, options, examples, prepare, isStandalone = false } = page.form();
  command.description(description).addHelpText('after', examplesText(examples));
  for (const arg of args) command.argument(arg);
  for (const option of options) command.addOption(option);
  const hasOutputFile = options.some(({ long }) => long === '--output');
  if (!isStandalone) for (const option of brokerOptions()) command.addOption(option);
  command.addOption(hasOutputFile ? new Option('-o <format>', 'json is the only format').choices(['json']).hideHelp() : outputOption());
  command.action((...given: unknown[]) => {
    const texts = given.slice(0, args.length).flatMap((arg) => (typeof arg === 'string' ? [arg] : []));
    const run = prepare(texts, command.opts());
    if (typeof run === 'string') return command.error(`error: ${run}`, { exitCode: EXIT.usage });
    const flags = command.opts<SharedFlags>();
    const { context, server, apiTokenFile, caFile, output } = flags;
    if ([...texts, ...Object.values(flags)].filter((value) => value === '-').length > 1 && apiTokenFile === '-')
      command.error('error: --api-token-file - cannot be combined with another -; use ROBUST_MQ_TOKEN or a context');
    const isLocal = LOCAL_FLAGS.some((name) => flags[name] !== undefined);
    take({
      run: async (call) => {
        for (const doubt of filtersOf(command).flatMap(doubtsOfStar)) call.terminal.err(`${doubt}\n`);
        const own = await ownTenantFlag(command, call);
        const inTenant = own === null ? run : prepare(texts, { ...flags, ...own });
        return await (typeof inTenant === 'string' ? run : inTenant)(call);
      },
      target: isStandalone ? null : { isLocal, context, server, apiTokenFile, caFile },
      input: inputOf(flags),
      form: !hasOutputFile && output === 'json' ? 'json' : 'table',
    });
  });
}

/** The MQTT topic filters among the arguments and options. */
function filtersOf(command: Command): string[] {
  // An access rule for streams, groups or queues has a pattern of names, in which * is the wildcard.
  const { action } = command.opts();
  if (Array.isArray(action) && !action.some(isTopicAction)) return [];
  const { filter, filters } = command.opts<Record<string, unknown>>();
  const args = command.registeredArguments.flatMap((arg, at) => (arg.name() === 'filter' ? [command.args[at]] : []));
  return [filter, filters, args].flat().filter((value) => typeof value === 'string');
}

/** The tenant of a restricted token replaces the default tenant, unless the user has named one. */
async function ownTenantFlag(command: Command, { node }: RunCall): Promise<Record<string, string> | null> {
  const flag = ['tenant', 'vhost'].find((name) => command.getOptionValueSource(name) === 'default');
  if (node.remote === null || flag === undefined || command.getOptionValue(flag) !== DEFAULT_TENANT) return null;
  const { tenant } = await node.remote.identity();
  return tenant === null ? null : { [flag]: tenant };
}

/** Options that select the broker. Those for a local one cannot be combined with those for a remote one. */
function brokerOptions(): Option[] {
  const remote = [
    new Option('--context <name>', 'context to act on; default: $ROBUST_MQ_CONTEXT, or the current one').conflicts('server'),
    new Option('--server <url>', 'URL of a remote broker; default: $ROBUST_MQ_URL'),
    new Option('--api-token-file <file>', 'file with its token; - reads standard input; default: $ROBUST_MQ_TOKEN'),
    new Option('--ca-file <file>', 'PEM file of its private CA; default: $ROBUST_MQ_CA_FILE'),
  ];
  return [...settingsOptions(), ...remote.map((option) => option.conflicts([...LOCAL_FLAGS]))];
}

function examplesText(examples: readonly string[]): string {
  return `\nExamples:\n${examples.map((example) => `  robust-ctl ${example}`).join('\n')}`; // The line feed is commander's.
}
