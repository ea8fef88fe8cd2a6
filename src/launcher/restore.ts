import type { BackupRestoreRequest } from '../admin/backup-report.js';
import type { Contact, RestoredStream, RestoreReport, RestoreRequest } from '../admin/restore-report.js';
import { faultOfTrial, type KeyTrial } from '../base/key-trial.js';
import { DEFAULT_TENANT } from '../base/tenant-names.js';
import { loadSettings, type SettingsInput } from '../settings/parse.js';
import { EXIT } from './command-line.js';
import { backupText, keyFacts, progressOn } from './ctl/backup-text.js';
import { bytesText, columns, counted, facts, json, numberText, printable, secondText } from './ctl/columns.js';
import { ProgressLine } from './ctl/progress-line.js';
import { lockDataDirectory } from './data-lock.js';
import type { RestoreBackup, RestoreFromStore } from './ports.js';

const NEVER_RESTORED =
  'Not restored: records that were uploaded after their checkpoint or not at all, records of streams that are not tiered, retained and\n' +
  'delayed messages, MQTT sessions, shared subscriptions, and the state of Kafka producers. Open transactions are aborted.\n';
const KEY_ADVICE =
  "If you have the original's key, pass --key-file or copy it to data_path/secrets/encryption-key, also while the broker runs.\n" +
  'Otherwise set each secret again with `robust-ctl secret set`, and give each user its password again, which RocketMQ logins need.\n';

/** `robust-server restore`. @returns the exit code. @throws BrokerError. */
export async function runRestore(
  input: SettingsInput,
  request: RestoreRequest | BackupRestoreRequest,
  output: 'table' | 'json',
  { restoreFromStore, restoreBackup }: { readonly restoreFromStore: RestoreFromStore; readonly restoreBackup: RestoreBackup },
): Promise<number> {
  const { settings } = loadSettings(input);
  const lock = request.isDryRun ? null : await lockDataDirectory(settings.data_path, 'Set data_path to an empty directory');
  try {
    if ('location' in request) {
      const line = new ProgressLine({ hasProgress: process.stderr.isTTY === true, err: (text) => void process.stderr.write(text) });
      const report = await restoreBackup(settings, request, progressOn(line)).finally(() => line.clear());
      const end = request.isDryRun
        ? `The backup is intact${canDecrypt(report.encryptionKeys) ? '' : ', but not all its secrets can be decrypted'}. Nothing was changed.`
        : `Restored into ${settings.data_path}. Start it with \`robust-server start\`.`;
      const paragraphs = [linksText(report.links), keysText(report.encryptionKeys), contactsText(report.contacts), end].filter(
        (text) => text !== '',
      );
      process.stdout.write(output === 'json' ? json(report) : backupText(report, paragraphs.join('\n')));
      return exitCodeOf(request, report.encryptionKeys);
    }
    const report = await restoreFromStore(settings, request);
    process.stdout.write(output === 'json' ? json(report) : restoreText(report));
    return exitCodeOf(request, report.encryptionKeys);
  } finally {
    lock?.release();
  }
}

function linksText(links: readonly string[]): string {
  return links.length === 1 ? '' : `The chain has ${links.length} links:\n${links.map((link) => `  ${printable(link)}\n`).join('')}`;
}

/** A dry run is a check, and fails without the key. A restore has then brought back all else, and the broker can start. */
function exitCodeOf({ isDryRun }: Pick<RestoreRequest, 'isDryRun'>, trials: readonly KeyTrial[]): number {
  return isDryRun && !canDecrypt(trials) ? EXIT.failure : EXIT.ok;
}

function canDecrypt(trials: readonly KeyTrial[]): boolean {
  return trials.every((trial) => faultOfTrial(trial) === null);
}

function keysText(trials: readonly KeyTrial[]): string {
  const paragraphs = trials.map((trial) => {
    const fault = faultOfTrial(trial);
    if (fault === null) return `Decrypted the stored secrets (${trial.secrets}) with the key ${trial.id}.\n`;
    const rows = trial.unreadable.map((secret) => [secret.kind, nameOf(secret)]);
    return `Not restored: ${fault}.\n${columns(['KIND', 'NAME'], rows)}`;
  });
  return paragraphs.join('') + (canDecrypt(trials) ? '' : KEY_ADVICE);
}

function contactsText(contacts: readonly Contact[]): string {
  const rows = contacts.map((contact) => [contact.kind, nameOf(contact), contact.target]);
  const table = rows.length === 0 ? '' : columns(['KIND', 'NAME', 'CONNECTS TO'], rows);
  return `Connectors and bridges stay paused until you run \`robust-ctl node resume\`.\n${table}`;
}

function restoreText(report: RestoreReport): string {
  const { isDryRun, dataPath, clusterId, oldClusterId, streams, offsets, movedOffsets } = report;
  const summary = facts([
    ['Store', report.url],
    ['Catalogue', `from ${secondText(report.catalogueMs)}, with ${counted(report.tenants, 'tenant')} and ${counted(report.users, 'user')}`],
    ['Streams', `${numberText(streams.length)} tiered, and ${numberText(report.emptyStreams)} that come back empty`],
    ['Offsets', `${numberText(offsets)} committed by consumer groups; ${numberText(movedOffsets)} moved to the end of their partition`],
    ...keyFacts(report.encryptionKeys),
  ]);
  const warnings = report.warnings.map((warning) => `warning: ${printable(warning)}\n`).join('');
  const end = isDryRun
    ? `Dry run: nothing was changed. A restore takes the store away from cluster ${oldClusterId}, even if that still runs.\n`
    : `Restored into ${dataPath} as cluster ${clusterId}, which now owns the store. Start it with \`robust-server start\`.\n`;
  return [
    summary,
    streamsText(streams),
    partitionsText(streams),
    warnings,
    keysText(report.encryptionKeys),
    NEVER_RESTORED,
    contactsText(report.contacts),
    end,
  ]
    .filter((text) => text !== '')
    .join('\n');
}

function streamsText(streams: readonly RestoredStream[]): string {
  const rows = streams.map((stream) => [nameOf(stream), numberText(stream.records), bytesText(stream.bytes), secondText(stream.newestMs)]);
  return rows.length === 0 ? '' : columns(['STREAM', '>RECORDS', '>SIZE', 'NEWEST RECORD'], rows);
}

function partitionsText(streams: readonly RestoredStream[]): string {
  const rows = streams.flatMap((stream) =>
    stream.partitions.map(({ partition, start, end, lostOffsets, checkpointMs }) => [
      nameOf(stream),
      String(partition),
      end > start ? `${start} to ${end - 1}` : 'none',
      numberText(lostOffsets),
      secondText(checkpointMs),
    ]),
  );
  return rows.length === 0 ? '' : columns(['STREAM', '>PARTITION', 'OFFSETS', '>KNOWN TO BE LOST', 'CHECKPOINT'], rows);
}

function nameOf({ tenant, name }: Pick<RestoredStream, 'tenant' | 'name'>): string {
  return tenant === DEFAULT_TENANT ? name : `${name} (tenant ${tenant})`;
}
