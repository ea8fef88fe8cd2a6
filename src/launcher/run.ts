import { assert } from '../base/assert.js';
import { BrokerError } from '../base/errors.js';
import { PRODUCT_VERSION } from '../base/version.js';
import { dataPathOf, examineSettings, loadSettings, type SettingsInput } from '../settings/parse.js';
import { notRunning, startInBackground, stopRunning, tellStarter, tellStarterWhileBusy } from './background.js';
import { checkSettings, reportOn } from './check.js';
import { EXIT, isCommandLine, parseCommandLine } from './command-line.js';
import { askControl } from './control-client.js';
import type { ControlRequest } from './control-wire.js';
import { errorText } from './error-text.js';
import { readinessFaults } from './health.js';
import { otherSettings } from './other-settings.js';
import type { CheckWorld, RestoreBackup, RestoreFromStore, SendDatagram, StartNode } from './ports.js';
import { settingsForRestart } from './restart-settings.js';
import { ServerProcess } from './serve.js';
import { changeText, RELOAD_REPORT, STATUS_REPORT, statusTable } from './status-page.js';

/** One run of robust-server. */
export interface Run {
  /** Arguments without the interpreter and the script. */
  readonly args: readonly string[];
  /** The script that was started; a server in the background is started from it again. */
  readonly scriptPath: string;
  readonly startNode: StartNode;
  readonly sendDatagram: SendDatagram;
  readonly checkWorld: CheckWorld;
  readonly restoreBackup: RestoreBackup;
  readonly restoreFromStore: RestoreFromStore;
}

/** Does what the arguments say. Errors are written to standard error, and told to a starter that waits. @returns the exit code. */
export async function runCommand(run: Run): Promise<number> {
  try {
    return await runVerb(run);
  } catch (error) {
    const text = errorText(error);
    process.stderr.write(text);
    tellStarter({ failed: text });
    return error instanceof BrokerError && error.code === 'RMQ-1009' ? EXIT.unreachable : EXIT.failure;
  }
}

const CONTROL_DEADLINE_MS = 10_000;
const LINGER_MS = 1000;

async function runVerb(run: Run): Promise<number> {
  const parsed = parseCommandLine(run.args, PRODUCT_VERSION);
  if (!isCommandLine(parsed)) {
    process.stdout.write(parsed.out);
    process.stderr.write(parsed.err);
    return parsed.exitCode;
  }
  const input: SettingsInput = { configPath: parsed.configPath, assignments: parsed.assignments };
  switch (parsed.verb) {
    case 'start':
      return parsed.isForeground ? serveHere(input, run) : startBehind(input, run.scriptPath);
    case 'stop':
      return stop(input);
    case 'restart':
      return restart(await settingsForRestart(input), run);
    case 'status':
      return showStatus(input, parsed.output);
    case 'health':
      return showHealth(input);
    case 'reload':
      return reload(input);
    case 'check':
      return checkSettings(input, parsed.output, run.checkWorld);
    case 'restore':
      assert(parsed.restore !== undefined, 'the verb has its options');
      return (await import('./restore.js')).runRestore(input, parsed.restore, parsed.output, run);
    case 'settings':
      return (await import('./settings-list.js')).listSettings(parsed.words ?? [], parsed.output);
    case 'demo-cluster':
      assert(parsed.demo !== undefined, 'the verb has its options');
      return (await import('./demo-cluster.js')).runDemoCluster(parsed.demo, run.scriptPath, parsed.assignments);
  }
}

async function serveHere(input: SettingsInput, { startNode, sendDatagram }: Run): Promise<number> {
  const isTerminal = process.stdout.isTTY === true;
  const hasStarter = process.send !== undefined;
  tellStarterWhileBusy();
  const exitCode = await ServerProcess.run({
    input,
    version: PRODUCT_VERSION,
    startNode,
    sendDatagram,
    isTerminal,
    howToStop: hasStarter ? 'Stop it with `robust-server stop`' : 'Ctrl-C to stop',
    startedAtMs: performance.timeOrigin,
    onReady: (text, listeners) => {
      if (isTerminal) process.stdout.write(text);
      tellStarter({ ready: text, listeners });
    },
  });
  // All is closed. A handle that somebody forgot must not keep a stopped server alive; without one this timer does not either.
  setTimeout(() => process.exit(exitCode), LINGER_MS).unref();
  return exitCode;
}

/** Everything that `check` can find is refused while the server still runs. */
async function restart(input: SettingsInput, { scriptPath, checkWorld }: Run): Promise<number> {
  loadSettings(input);
  const { problems, changes, running } = await reportOn(input, checkWorld);
  if (running !== null && problems.length > 0) {
    const lines = problems.map(({ where, what }) => `\n  ${where === '' ? '' : `${where}: `}${what}`);
    throw new BrokerError('RMQ-1002', `(the server was not restarted, and keeps running)${lines.join('')}`);
  }
  if (changes.length > 0) process.stderr.write(`The restart changes ${changes.map(({ path }) => path).join(', ')}.\n`);
  await stop(input).catch((error: unknown) => {
    if (!(error instanceof BrokerError && error.code === 'RMQ-1009')) throw error; // None ran: there is nothing to stop.
  });
  const exitCode = await startBehind(input, scriptPath);
  if (exitCode !== EXIT.ok && running !== null) {
    const file = input.configPath === null ? '' : ` ${input.configPath}`;
    const options = input.assignments.length === 0 ? '' : ' with its --set arguments';
    process.stderr.write(`The server is now stopped. Correct the cause, and run \`robust-server start${file}\`${options}.\n`);
  }
  return exitCode;
}

async function startBehind(input: SettingsInput, scriptPath: string): Promise<number> {
  const { configPath, assignments } = input;
  const options = assignments.flatMap((assignment) => ['--set', assignment]);
  const config = configPath === null ? [] : [configPath];
  const message = await startInBackground(input, [scriptPath, 'start', '--foreground', ...options, ...config]);
  if ('ready' in message) process.stdout.write(message.ready);
  else process.stderr.write(message.failed);
  return 'ready' in message ? EXIT.ok : EXIT.failure;
}

async function stop(input: SettingsInput): Promise<number> {
  const pid = await stopRunning(dataPathOf(input));
  process.stdout.write(`stopped${pid === null ? '' : ` (pid ${pid})`}\n`);
  return EXIT.ok;
}

async function showStatus(input: SettingsInput, output: 'table' | 'json'): Promise<number> {
  const report = STATUS_REPORT.parse(await ask(input, { verb: 'status' }));
  const isTerminal = process.stdout.isTTY === true;
  process.stdout.write(output === 'json' ? `${JSON.stringify(report, null, 2)}\n` : statusTable(report, isTerminal));
  return EXIT.ok;
}

/** Docker defines only the exit codes 0 and 1 for a health check, so a server that is not running also gives 1. */
async function showHealth(input: SettingsInput): Promise<number> {
  const dataPath = dataPathOf(input);
  const answer = await askControl(dataPath, { verb: 'status' }, CONTROL_DEADLINE_MS);
  const faults = answer === null ? [`no broker is using ${dataPath}`] : readinessFaults(STATUS_REPORT.parse(answer.body));
  process.stdout.write(faults.length === 0 ? 'ready\n' : `not ready: ${faults.join('; ')}\n`);
  return faults.length === 0 ? EXIT.ok : EXIT.failure;
}

async function reload(input: SettingsInput): Promise<number> {
  const other = otherSettings(input);
  const isOther = other.config !== null || other.set.length > 0;
  const { applied, needRestart, refused, changes, otherFile } = RELOAD_REPORT.parse(
    await ask(input, isOther ? { verb: 'reload', other } : { verb: 'reload' }),
  );
  const shown = (paths: readonly string[]): string[] =>
    paths.map((path) => {
      const change = changes.find((candidate) => candidate.path === path);
      return change === undefined ? path : changeText(change);
    });
  const lines = [
    ...(applied.length > 0 ? [`applied: ${shown(applied).join(', ')}`] : []),
    ...(needRestart.length > 0 ? [`needs a restart: ${shown(needRestart).join(', ')}`] : []),
    ...refused.map((line) => `not applied, the previous ones stay in use: ${line}`),
  ];
  if (lines.length === 0) lines.push('nothing changed');
  if (otherFile !== '') lines.push(`settings are read from ${otherFile} from now on; pass the same file when you restart the server`);
  process.stdout.write(`${lines.join('\n')}\n`);
  const warnings = other.config === null ? [] : (examineSettings(input).loaded?.warnings ?? []); // Of its own file the server's log has them.
  for (const { where, what } of warnings) process.stderr.write(`${where === '' ? '' : `${where}: `}${what}\n`);
  return refused.length === 0 ? EXIT.ok : EXIT.failure;
}

async function ask(input: SettingsInput, request: ControlRequest): Promise<unknown> {
  const dataPath = dataPathOf(input);
  const answer = await askControl(dataPath, request, CONTROL_DEADLINE_MS);
  if (answer === null) throw notRunning(dataPath);
  return answer.body;
}
