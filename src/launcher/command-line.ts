import { Argument, Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import type { BackupRestoreRequest } from '../admin/backup-report.js';
import type { RestoreRequest } from '../admin/restore-report.js';
import { COMPLETE, COMPLETION_EXAMPLES, COMPLETION_SCRIPTS, COMPLETION_SUMMARY, candidatesAfter, SHELLS } from './completion.js';
import { hideEmptyDefaults, pointToHelp } from './help.js';
import { CONFIG_HELP, inputOf, outputOption, type SettingsFlags, setOption, settingsOptions, splitLine } from './shared-options.js';

/*
  robust-server <verb> [config.toml | --config file] [--data-path directory] [--set section.key=value]...
*/

export type Verb = 'start' | 'stop' | 'restart' | 'status' | 'health' | 'reload' | 'check' | 'restore' | 'settings' | 'demo-cluster';

export interface CommandLine {
  readonly verb: Verb;
  readonly configPath: string | null;
  /** Arguments of `--set`, in order. */
  readonly assignments: readonly string[];
  /** `start` only: stay in this process. */
  readonly isForeground: boolean;
  /** `status`, `check`, `restore` and `settings` only. */
  readonly output: 'table' | 'json';
  /** `settings` only: what names or meanings contain; none: all. */
  readonly words?: readonly string[];
  /** `restore` only. */
  readonly restore?: RestoreRequest | BackupRestoreRequest;
  /** `demo-cluster` only. */
  readonly demo?: { readonly folder: string; readonly takesAnyPorts: boolean };
}

/** What to print and how to end when there is no command to run. */
export interface CommandLineEnd {
  readonly exitCode: number;
  readonly out: string;
  readonly err: string;
}

export const EXIT = { ok: 0, failure: 1, usage: 2, unreachable: 3 } as const;

interface VerbOptions extends SettingsFlags {
  readonly foreground?: boolean;
  readonly output?: 'table' | 'json';
  readonly fromStore?: boolean;
  readonly dryRun?: boolean;
  readonly paused?: boolean;
  readonly keyFile?: string;
  readonly base?: readonly string[];
  readonly before?: number;
  readonly skipMissing?: boolean;
}

interface VerbPage {
  readonly verb: Verb;
  readonly summary: string;
  /** Follows the summary in the help. */
  readonly details?: string;
  readonly examples: readonly string[];
}

/** Commands of robust-ctl that users look for here. */
const CTL_COMMANDS = ['overview', 'backup', 'dashboard', 'demo', 'context', 'cluster', 'stream', 'topic', 'user', 'acl', 'token'];

const PAGES: readonly VerbPage[] = [
  {
    verb: 'start',
    summary: 'Start the server, and return when it is ready',
    examples: ['start --foreground', 'start config/server.toml', 'start --set mqtt.tcp.port=1884 --set log.level=debug'],
  },
  {
    verb: 'stop',
    summary: 'Disconnect clients, flush pending writes, and stop the server',
    examples: ['stop', 'stop config/server.toml', 'stop --set data_path=/var/lib/robustmq'],
  },
  {
    verb: 'restart',
    summary: 'Stop the server if it is running, then start it',
    examples: ['restart', 'restart config/server.toml', 'restart --set runtime.shards=4'],
  },
  {
    verb: 'status',
    summary: 'Show whether the server is running, its listeners and its connections',
    examples: ['status', 'status -o json', 'status --set data_path=/var/lib/robustmq'],
  },
  {
    verb: 'health',
    summary: 'Exit with 0 if the server is ready for clients, and with 1 otherwise',
    details: 'It gives the answer of /health/ready over the control socket, for the health check of a container',
    examples: ['health', 'health config/server.toml', 'health --set data_path=/var/lib/robustmq'],
  },
  {
    verb: 'reload',
    summary: 'Apply changed settings, and list those that need a restart',
    details: 'A file given here replaces the previous one; --set applies until the next reload',
    examples: ['reload', 'reload config/server.toml', 'reload --set log.level=debug'],
  },
  {
    verb: 'check',
    summary: 'Check settings, and show what they would change in the running server',
    details:
      'Also checks the files and ports that the settings refer to. Nothing is started or changed. Exits with 1 if something is wrong',
    examples: ['check config/server.toml', 'check config/server.toml -o json', 'check --set mqtt.tcp.port=1884'],
  },
];

/** @param args without the interpreter and the script. */
export function parseCommandLine(args: readonly string[], version: string): CommandLine | CommandLineEnd {
  const end = { exitCode: EXIT.ok as number, out: '', err: '' };
  let result: CommandLine | null = null;
  const program = new Command('robust-server')
    .description('RobustMQ: one messaging platform for MQTT, Kafka, AMQP and RocketMQ')
    .version(version, '-V, --version')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        end.out += text;
      },
      writeErr: (text) => {
        end.err += text;
      },
    })
    .addHelpText('after', examplesText(['start', 'status', 'stop']));
  hideEmptyDefaults(program);

  for (const { verb, summary, details, examples } of PAGES) {
    const command = program
      .command(verb)
      .summary(summary)
      .description(details === undefined ? summary : `${summary}. ${details}`)
      .argument('[config]', CONFIG_HELP)
      .addHelpText('after', examplesText(examples));
    for (const option of settingsOptions()) command.addOption(option);
    if (verb === 'start') command.option('-f, --foreground', 'stay in the foreground and log to standard output', false);
    if (verb === 'status' || verb === 'check') command.addOption(outputOption());
    command.action((config: string | undefined, options: VerbOptions) => {
      result = {
        verb,
        ...settingsOf(command, config),
        isForeground: options.foreground ?? false,
        output: options.output ?? 'table',
      };
    });
  }
  addRestore(program, (line) => {
    result = line;
  });
  program
    .command('settings')
    .summary('Explain settings: type, default, and whether a change needs a restart')
    .description('Explain settings whose name or description contains all of the words; without words, explain all settings')
    .argument('[word...]', 'part of a name, or a word')
    .addOption(outputOption())
    .addHelpText('after', examplesText(['settings mqtt.tls', 'settings certificate', 'settings -o json']))
    .action((words: readonly string[], { output = 'table' }: VerbOptions) => {
      result = { verb: 'settings', configPath: null, assignments: [], isForeground: false, output, words };
    });
  program
    .command('demo-cluster')
    .summary('Run a cluster of three nodes on this machine, until Ctrl-C')
    .description('Run a cluster of three nodes on this machine, until Ctrl-C. Their settings and data stay in the folder for the next run')
    .argument('[folder]', 'folder for the settings and data of the nodes', 'demo-cluster')
    .option('--any-ports', 'in a new folder, use any free ports instead of 1883, 1983, 2083 and so on')
    .addOption(setOption())
    .addHelpText('after', examplesText(['demo-cluster', 'demo-cluster /tmp/demo --set runtime.shards=2', 'demo-cluster --any-ports']))
    .action((folder: string, { anyPorts = false, set = [] }: SettingsFlags & { readonly anyPorts?: boolean }) => {
      const demo = { folder, takesAnyPorts: anyPorts };
      result = { verb: 'demo-cluster', configPath: null, assignments: set, isForeground: true, output: 'table', demo };
    });
  program
    .command('completion')
    .description(COMPLETION_SUMMARY)
    .addArgument(new Argument(`<${SHELLS.join('|')}>`).choices(SHELLS))
    .addHelpText('after', examplesText(COMPLETION_EXAMPLES))
    .action((shell: string) => {
      end.out += COMPLETION_SCRIPTS[shell];
    });
  pointToHelp(program);
  if (args[0] === COMPLETE) {
    const candidates = candidatesAfter(program, args.slice(1), settingsOptions());
    return { ...end, out: candidates.map((word) => `${word}\n`).join('') };
  }

  const { words, options, rest } = splitLine(args);
  try {
    if (CTL_COMMANDS.includes(words[0])) program.error(`error: unknown command '${words[0]}'\n(Did you mean robust-ctl ${words[0]}?)`);
    program.parse([...words, ...(words.length === 0 ? [] : options), ...rest], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    end.exitCode = error.exitCode === 0 ? EXIT.ok : EXIT.usage;
    return end;
  }
  return result ?? end;
}

export function isCommandLine(parsed: CommandLine | CommandLineEnd): parsed is CommandLine {
  return 'verb' in parsed;
}

function addRestore(program: Command, take: (line: CommandLine) => void): void {
  const summary = 'Fill an empty data directory from a backup, or from the checkpoints in the remote store';
  const examples = [
    'restore monday.backup config/server.toml --key-file encryption-key',
    'restore s3://backups/robustmq/monday config/server.toml --dry-run',
    'restore --from-store config/server.toml --before 2026-05-01T12:00:00Z',
  ];
  const restore = program.command('restore');
  for (const option of settingsOptions()) restore.addOption(option);
  restore
    .summary(summary)
    .description(
      `${summary}. Connectors and bridges stay paused until \`robust-ctl node resume\`. ` +
        'With --from-store the new cluster takes the store over, so the old one can no longer write to it',
    )
    .argument('[backup]', 'a file, a folder of an object store, or - for standard input; left out with --from-store')
    .argument('[config]', CONFIG_HELP)
    .option('--dry-run', 'only check and report what would come back')
    .option('--key-file <path>', "a copy of the original's secrets/encryption-key, without which its stored secrets do not come back")
    .addOption(new Option('--paused').hideHelp())
    .option(
      '--base <backup>',
      'an earlier link of the chain that was moved or renamed; may be repeated',
      (name, names: readonly string[] = []) => [...names, name],
    )
    .option('--from-store', 'restore from the store that storage.remote.url names')
    .option('--before <time>', 'with --from-store: ignore checkpoints from after this time (2026-05-01T12:00:00Z, or now)', timeOf)
    .option('--skip-missing', 'with --from-store: give up the records of missing objects and unreadable checkpoints')
    .addOption(outputOption())
    .addHelpText('after', examplesText(examples))
    .action((first: string | undefined, second: string | undefined, options: VerbOptions, command: Command) => {
      const { fromStore = false, dryRun = false, before, skipMissing, paused, keyFile = null, base = [], output = 'table' } = options;
      const line = { verb: 'restore', isForeground: false, output } as const;
      if (paused) command.error('error: --paused was removed in 0.12, because every restore pauses connectors and bridges; leave it out');
      if (fromStore && base.length > 0) command.error('error: --base needs a backup');
      if (fromStore && second === undefined) return take({ ...line, ...settingsOf(command, first), restore: restoreRequestOf(options) });
      if (fromStore || first === undefined || first.endsWith('.toml'))
        command.error('error: name either a backup or --from-store, and then the settings file');
      if (before !== undefined || skipMissing) command.error('error: --before and --skip-missing need --from-store');
      take({ ...line, ...settingsOf(command, second), restore: { location: first, bases: base, isDryRun: dryRun, keyFile } });
    });
}

function restoreRequestOf({ dryRun = false, before, skipMissing = false, keyFile }: VerbOptions): RestoreRequest {
  return { isDryRun: dryRun, beforeMs: before ?? null, skipsMissing: skipMissing, keyFile: keyFile ?? null };
}

/** `now` has no limit, so that it does not depend on the clock of the lost nodes. */
function timeOf(text: string): number {
  if (text === 'now') return Number.POSITIVE_INFINITY;
  const timeMs = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(timeMs)) throw new InvalidArgumentError('Expected a time with its zone, such as 2026-05-01T12:00:00Z, or now.');
  return timeMs;
}

/** @param argument the settings file, if it was given without --config. */
function settingsOf(command: Command, argument: string | undefined): Pick<CommandLine, 'configPath' | 'assignments'> {
  const flags = command.opts<SettingsFlags>();
  if (argument !== undefined && flags.config !== undefined)
    command.error('error: pass the settings file either as an argument or with --config');
  return inputOf({ ...flags, config: argument ?? flags.config });
}

function examplesText(examples: readonly string[]): string {
  return `\nExamples:\n${examples.map((example) => `  robust-server ${example}`).join('\n')}`; // The line feed is commander's.
}
