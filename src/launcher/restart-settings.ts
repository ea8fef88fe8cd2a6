import * as z from 'zod';
import { BrokerError } from '../base/errors.js';
import { settingAt } from '../settings/changes.js';
import { dataPathOf, loadSettings, type SettingsInput } from '../settings/parse.js';
import { REMOVED_SETTINGS } from '../settings/removed-settings.js';
import { shownSetting } from '../settings/secrets.js';
import { askControl } from './control-client.js';
import { STATUS_REPORT, type StatusReport } from './status-page.js';

const ANSWER_MS_MAX = 10_000;
const ARGUMENTS = z.object({ config: z.string().nullable(), set: z.array(z.string()), isSupervised: z.boolean() });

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
  const started = await askControl(dataPath, { verb: 'arguments' }, ANSWER_MS_MAX);
  if (started === null) return given;
  const { config, set, isSupervised } = ARGUMENTS.parse(started.body);
  if (isSupervised)
    throw new BrokerError('RMQ-1031', '(systemd or a container runs this server, and would not supervise the new process)', {
      cure: 'Restart the service or the container, for example with `systemctl restart robustmq`',
    });
  const removed = set.map(nameOf).find((name) => REMOVED_SETTINGS.has(name));
  if (removed !== undefined)
    throw new BrokerError('RMQ-1002', `(the server keeps running with --set ${removed}, which ${REMOVED_SETTINGS.get(removed)})`, {
      cure: 'Use `stop`, and then `start` without that argument',
    });
  const replaced = new Set(given.assignments.map(nameOf));
  const assignments = [...set.filter((assignment) => !replaced.has(nameOf(assignment))), ...given.assignments];
  const input = { ...given, configPath: given.configPath ?? config, assignments };
  if (dataPathOf(input) !== dataPath) assignments.push(`data_path=${dataPath}`);
  refuseLosses(input, running);
  return input;
}

/** The new process does not inherit the environment of the running server. */
function refuseLosses(input: SettingsInput, running: StatusReport): void {
  const { settings, sources } = loadSettings(input);
  const lost: string[] = [];
  for (const [path, { kind }] of sources) {
    const before = running.settings[path];
    if (before?.source !== 'environment' || kind === 'environment' || kind === 'set') continue;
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
