import { basename } from 'node:path';
import * as z from 'zod';
import { BrokerError } from '../base/errors.js';
import { settingAt } from '../settings/changes.js';
import { dataPathOf, loadSettings, type SettingsInput } from '../settings/parse.js';
import { REMOVED_SETTINGS } from '../settings/removed-settings.js';
import { shownSetting } from '../settings/secrets.js';
import { askControl, RemoteError } from './control-client.js';
import { STATUS_REPORT, type StatusReport } from './status-page.js';

const ANSWER_MS_MAX = 10_000;
const ARGUMENTS = z.object({ config: z.string().nullable(), set: z.array(z.string()), isSupervised: z.boolean().default(false) });

/**
 * The settings with which `restart` starts the server. They include the `--set` arguments of the running server, and its file unless the
 * command names another, because the defaults could let in clients that it refuses.
 * @throws BrokerError RMQ-1001, RMQ-1002 or RMQ-1012 if the running server's settings cannot be kept.
 */
export async function settingsForRestart(given: SettingsInput): Promise<SettingsInput> {
  const dataPath = dataPathOf(given);
  const answer = await askControl(dataPath, { verb: 'status' }, ANSWER_MS_MAX);
  if (answer === null) return given;
  const running = STATUS_REPORT.parse(answer.body);
  const known = await argumentsOf(dataPath);
  if (known?.isSupervised === true)
    throw new BrokerError('RMQ-1031', '(systemd or a container runs this server, and would not supervise the new process)', {
      cure: 'Restart the service or the container, for example with `systemctl restart robustmq`',
    });
  const { config, set } = known ?? { config: running.configFiles.find((file) => basename(file) !== 'override.toml') ?? null, set: [] };
  const removed = set.map(nameOf).find((name) => REMOVED_SETTINGS.has(name));
  if (removed !== undefined)
    throw new BrokerError('RMQ-1002', `(the server keeps running with --set ${removed}, which ${REMOVED_SETTINGS.get(removed)})`, {
      cure: 'Use `stop`, and then `start` without that argument',
    });
  const replaced = new Set(given.assignments.map(nameOf));
  const assignments = [...set.filter((assignment) => !replaced.has(nameOf(assignment))), ...given.assignments];
  const input = { ...given, configPath: given.configPath ?? config, assignments };
  if (dataPathOf(input) !== dataPath) assignments.push(`data_path=${dataPath}`);
  refuseLosses(input, running, known === null ? ['environment', 'set'] : ['environment']);
  return input;
}

/** Returns null for a server of an older version, which does not report its arguments. */
async function argumentsOf(dataPath: string): Promise<z.infer<typeof ARGUMENTS> | null> {
  try {
    const answer = await askControl(dataPath, { verb: 'arguments' }, ANSWER_MS_MAX);
    return answer === null ? null : ARGUMENTS.parse(answer.body);
  } catch (error) {
    if (error instanceof RemoteError && error.code === 'RMQ-1015') return null;
    throw error;
  }
}

/** @param notInherited the sources of the running server's settings that the new process does not get. */
function refuseLosses(input: SettingsInput, running: StatusReport, notInherited: readonly string[]): void {
  const { settings, sources } = loadSettings(input);
  const lost: string[] = [];
  for (const [path, { kind }] of sources) {
    const before = running.settings[path];
    if (before === undefined || !notInherited.includes(before.source) || kind === 'environment' || kind === 'set') continue;
    if (JSON.stringify(before.value) !== JSON.stringify(shownSetting(path, settingAt(settings, path)))) lost.push(before.where);
  }
  if (lost.length === 0) return;
  throw new BrokerError('RMQ-1002', `(the restart would lose ${[...new Set(lost)].join(', ')}; the server keeps running)`, {
    cure: 'Give these settings again, or use `stop` and `start` to drop them',
  });
}

function nameOf(assignment: string): string {
  return assignment.split('=', 1)[0].trim();
}
