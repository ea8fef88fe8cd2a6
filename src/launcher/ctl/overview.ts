import { OVERVIEW, type OverviewPage } from '../../admin/questions/overview.js';
import { sections, tableText } from './answer-text.js';
import { bytesText, columns, durationText, facts, numberText, rateText, secondText } from './columns.js';
import { questionVerb } from './question-verb.js';
import type { Verb } from './verb.js';

export const OVERVIEW_VERB: Verb = questionVerb('overview', OVERVIEW, {
  examples: ['overview', 'overview -o json', 'overview --config config/server.toml'],
  text: pageText,
});

function pageText({ node, totals, rates, alarms, shards, disk, protocols, connectors, dropReasons, nodes }: OverviewPage): string {
  const { messagesIn = 0, messagesOut = 0 } = connectors ?? {};
  const ofConnectors = `${rateText(messagesIn)} records/s from sources, ${rateText(messagesOut)} to sinks`;
  const answering = nodes?.filter((row) => row.totals !== null).length;
  const counted = answering === nodes?.length ? answering : `${answering} of ${nodes?.length}`;
  const page = facts([
    ['Node', `${node.name}, version ${node.version}, running since ${secondText(node.startedAtMs)}`],
    ...(nodes === undefined ? [] : [['Cluster', `${counted} nodes; the figures are sums, except for disk and shards`] as const]),
    ['Connections', numberText(totals.connections)],
    ['Sessions', numberText(totals.sessions)],
    ['Subscriptions', numberText(totals.subscriptions)],
    ['Retained', numberText(totals.retained)],
    ['Received', `${rateText(rates.messagesIn)} messages/s, ${bytesText(rates.bytesIn)}/s`],
    ['Sent', `${rateText(rates.messagesOut)} messages/s, ${bytesText(rates.bytesOut)}/s`],
    ...(messagesIn + messagesOut === 0 ? [] : [['Connectors', ofConnectors] as const]),
    ['Dropped', `${rateText(rates.drops)} messages/s`],
    ['Disk', diskText(disk)],
    ['Alarms', alarms === 0 ? 'none' : `${numberText(alarms)}; see \`robust-ctl alarm list\``],
  ]);
  const rows = shards.map(({ shard, isServing, busy, connections, outputBytes }) => [
    ...[String(shard), isServing ? 'up' : 'down', `${Math.round(busy * 100)} %`, numberText(connections), bytesText(outputBytes)],
  ]);
  return sections(
    page,
    tableText(protocols, [
      'protocol',
      'connections',
      ['>IN/S', (row) => rateText(row.messagesIn)],
      ['>OUT/S', (row) => rateText(row.messagesOut)],
    ]),
    dropReasons.length > 0 && tableText(dropReasons, [['DROP REASON', 'reason'], 'total', ['>PER SECOND', 'rate'], 'lastAtMs']),
    nodes !== undefined &&
      tableText(nodes, [
        ['NODE', 'name'],
        ['STATE', (row) => (row.totals === null ? 'no answer' : 'up')],
        ['>CONNECTIONS', (row) => (row.totals === null ? '-' : numberText(row.totals.connections))],
        ['>IN/S', (row) => (row.rates === null ? '-' : rateText(row.rates.messagesIn))],
        ['DISK', (row) => diskText(row.disk)],
      ]),
    columns(['>SHARD', 'STATE', '>BUSY', '>CONNECTIONS', '>OUTPUT BUFFERED'], rows),
  );
}

function diskText(disk: OverviewPage['disk']): string {
  if (disk === null) return 'unknown';
  const forecast = disk.fullInMs === null ? '' : disk.fullInMs === 0 ? ', full' : `, full in about ${durationText(disk.fullInMs)}`;
  return `${bytesText(disk.freeBytes)} free of ${bytesText(disk.totalBytes)}${forecast}`;
}
