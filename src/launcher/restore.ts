import type { RestoredStream, RestoreReport, RestoreRequest } from '../admin/restore-report.js';
import { DEFAULT_TENANT } from '../base/tenant-names.js';
import { loadSettings, type SettingsInput } from '../settings/parse.js';
import { EXIT } from './command-line.js';
import { bytesText, columns, counted, facts, json, numberText, printable, secondText } from './ctl/columns.js';
import { lockDataDirectory } from './data-lock.js';
import type { RestoreFromStore } from './ports.js';

const NEVER_RESTORED =
  'Not restored: records that were uploaded after their checkpoint or not at all, records of streams that are not tiered, retained and\n' +
  'delayed messages, MQTT sessions, shared subscriptions, and the state of Kafka producers. Open transactions are aborted.\n';

/** `robust-server restore --from-store`. @returns the exit code. @throws BrokerError. */
export async function runRestore(
  input: SettingsInput,
  request: RestoreRequest,
  output: 'table' | 'json',
  restoreFromStore: RestoreFromStore,
): Promise<number> {
  const { settings } = loadSettings(input);
  const lock = request.isDryRun ? null : await lockDataDirectory(settings.data_path, 'Set data_path to an empty directory');
  try {
    const report = await restoreFromStore(settings, request);
    process.stdout.write(output === 'json' ? json(report) : restoreText(report));
    return EXIT.ok;
  } finally {
    lock?.release();
  }
}

function restoreText(report: RestoreReport): string {
  const { isDryRun, dataPath, clusterId, oldClusterId, streams, offsets, movedOffsets } = report;
  const summary = facts([
    ['Store', report.url],
    ['Catalogue', `from ${secondText(report.catalogueMs)}, with ${counted(report.tenants, 'tenant')} and ${counted(report.users, 'user')}`],
    ['Streams', `${numberText(streams.length)} tiered, and ${numberText(report.emptyStreams)} that come back empty`],
    ['Offsets', `${numberText(offsets)} committed by consumer groups; ${numberText(movedOffsets)} moved to the end of their partition`],
  ]);
  const warnings = report.warnings.map((warning) => `warning: ${printable(warning)}\n`).join('');
  const end = isDryRun
    ? `Dry run: nothing was changed. A restore takes the store away from cluster ${oldClusterId}, even if that still runs.\n`
    : `Restored into ${dataPath} as cluster ${clusterId}, which now owns the store. Start it with \`robust-server start\`.\n`;
  return [summary, streamsText(streams), partitionsText(streams), warnings, NEVER_RESTORED, end].filter((text) => text !== '').join('\n');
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

function nameOf({ tenant, name }: RestoredStream): string {
  return tenant === DEFAULT_TENANT ? name : `${name} (tenant ${tenant})`;
}
