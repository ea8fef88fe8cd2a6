import { InvalidArgumentError, Option } from 'commander';
import { type BackupProgress, ONE_NODE_ONLY, type SavedBackupReport, type SaveRequest } from '../../admin/backup-report.js';
import { BrokerError } from '../../base/errors.js';
import { loadSettings } from '../../settings/parse.js';
import { EXIT } from '../command-line.js';
import { faultsOfKeys } from './backup-keys.js';
import { backupText, progressOn } from './backup-text.js';
import { json, printable } from './columns.js';
import { ProgressLine } from './progress-line.js';
import { backupOf } from './receive-backup.js';
import { pause } from './terminal.js';
import { amountLike, type RunCall, type Verb, verb, wholeSeconds } from './verb.js';

const RATE_DEFAULT = 32 * 2 ** 20;
const RETRY_SECONDS_DEFAULT = 120;
const RATE_MIN = 64 * 1024;
/** After a stall the backup catches up by at most this much, so that it does not run at full speed for long. */
const CATCH_UP_MS_MAX = 20;

interface BackupFlags {
  readonly rate: number;
  readonly base?: string;
  readonly basesElsewhere?: boolean;
  readonly retryFor: number;
  readonly overwrite?: boolean;
}

export const BACKUP_VERB: Verb = verb<BackupFlags>({
  verb: 'backup',
  summary: 'Back up the running broker, or its whole cluster',
  description:
    'Back up the running broker, or its whole cluster, to a file, to a folder of an object store, or with - to standard output. ' +
    'A store is reached with the settings of storage.remote. `robust-server restore` restores the backup',
  args: ['<file>'],
  options: [
    new Option('--base <backup>', 'make an incremental backup: store only what is new since this earlier one'),
    new Option('--bases-elsewhere', 'accept a chain whose earlier links cannot be read here, because you keep them in another place'),
    new Option('--retry-for <time>', 'how long to try to go on after a leader has moved or a node has stopped')
      .argParser(wholeSeconds)
      .default(RETRY_SECONDS_DEFAULT, '2m'),
    new Option('--rate <size>', 'speed limit, in bytes per second; 0 for none').argParser(rateOf).default(RATE_DEFAULT, '32MiB'),
    new Option('--overwrite', 'replace an existing file once the new backup is verified'),
  ],
  examples: [
    'backup monday.backup',
    'backup s3://backups/robustmq/monday --config server.toml',
    'backup tuesday.backup --base monday.backup --rate 200MiB',
  ],
  run: (call, [location], flags) => backUp(call, location, flags),
});

function rateOf(text: string): number {
  const { amount } = amountLike('50MiB', { kind: 'size', usual: 0, min: 0, max: 2 ** 50 })(text.replace(/\/s$/i, ''));
  if (amount > 0 && amount < RATE_MIN) throw new InvalidArgumentError('Must be at least 64KiB, or 0 for no limit.');
  return amount;
}

async function backUp(
  { node, form, terminal, input, environment, saveBackup }: RunCall,
  location: string,
  flags: BackupFlags,
): Promise<number> {
  const { signal } = terminal;
  const line = new ProgressLine(terminal);
  const [show, limit] = [progressOn(line), speedLimit(flags.rate, signal)];
  const onProgress: BackupProgress = async (...progress) => {
    await show(...progress);
    await limit(...progress);
    signal.throwIfAborted();
  };
  let lastReason = '';
  const request: SaveRequest = {
    location,
    overwrites: flags.overwrite === true,
    base: flags.base ?? null,
    hasBasesElsewhere: flags.basesElsewhere === true,
    retryForMs: flags.retryFor * 1000,
    connect: (order) => backupOf(node, signal, order),
    onProgress,
    onInterrupted: async (why, waitMs) => {
      signal.throwIfAborted();
      line.clear();
      if (why !== lastReason) terminal.err(`Interrupted (${printable(why)}). Trying to go on.\n`);
      lastReason = why;
      await pause(waitMs, signal);
    },
  };
  const saved = await saveBackup(() => loadSettings({ ...input, environment }).settings, request)
    .catch((error: unknown) => {
      throw signal.aborted ? new BrokerError('RMQ-1043', '(it was interrupted)', { cure: 'Run it again' }) : error;
    })
    .finally(() => line.clear());
  const faults = await faultsOfKeys(node, saved.encryptionKeys);
  const report = { ...saved, warnings: [...saved.warnings, ...faults] };
  const isIncomplete = faults.length > 0 || saved.warnings.includes(ONE_NODE_ONLY);
  const end = isIncomplete
    ? 'The backup was written, but a restore may not bring back everything; see above.'
    : lastSentence(location, saved);
  const text = form === 'json' ? json(report) : backupText(report, end);
  if (location === '-') terminal.err(text);
  else await terminal.out(text);
  return isIncomplete ? EXIT.failure : EXIT.ok;
}

function lastSentence(location: string, { chainGap, encryptionKeys }: SavedBackupReport): string {
  const key = encryptionKeys?.length ? ' It does not contain the key: keep a copy of secrets/encryption-key, or of your own key.' : '';
  if (location === '-') return `Check the stored copy with \`robust-server restore FILE --dry-run\`.${key}`;
  if (chainGap === null) return `Saved and verified ${printable(location)}.${key}`;
  return `Saved ${printable(location)} and read it back.${key} The earlier links were not checked: ${printable(chainGap)}.`;
}

function speedLimit(bytesPerSecond: number, signal: AbortSignal): BackupProgress {
  let [lastBytes, dueMs] = [0, 0];
  return async (_phase, bytes) => {
    if (bytesPerSecond === 0) return;
    const nowMs = performance.now();
    dueMs = Math.max(dueMs, nowMs - CATCH_UP_MS_MAX) + (Math.max(0, bytes - lastBytes) / bytesPerSecond) * 1000;
    lastBytes = bytes;
    if (dueMs > nowMs) await pause(dueMs - nowMs, signal);
  };
}
