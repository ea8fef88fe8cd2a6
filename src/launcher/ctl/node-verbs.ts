import { Option } from 'commander';
import { AUTH_SOURCE_LIST, AUTH_SOURCE_TEST } from '../../admin/questions/auth-sources.js';
import { NODE_RESUME } from '../../admin/questions/backups.js';
import { BRIDGE_LIST } from '../../admin/questions/bridges.js';
import { NODE_SHOW, type NodePage, SETTING_LIST } from '../../admin/questions/node.js';
import { bytesText, columns, facts, numberText, timeText } from './columns.js';
import { EVACUATION_VERBS } from './evacuation-verbs.js';
import { HISTORY_VERB, RATES_VERB } from './history-verbs.js';
import { showRows } from './pages.js';
import { questionVerb } from './question-verb.js';
import { settingRows } from './setting-rows.js';
import { type LimitFlag, limit, pattern, type VerbGroup, verb } from './verb.js';

interface SettingFlags extends LimitFlag {
  readonly match: string;
  readonly changed?: boolean;
}

/** `robust-ctl node`: the broker as a process, and what it is connected with. */
export const NODE: VerbGroup = {
  topic: 'node',
  summary: 'This node: listeners, load, history, certificates, settings, bridges, authentication sources',
  verbs: [
    questionVerb('node show', NODE_SHOW, {
      examples: ['node show', 'node show -o json', 'node show --data-path ./data'],
      text: pageText,
    }),
    verb<SettingFlags>({
      verb: 'settings',
      summary: 'List the current settings, with their source',
      args: [],
      options: [limit(), pattern('--match <pattern>', 'names'), new Option('--changed', 'only settings that are not at their default')],
      examples: ['node settings --changed', "node settings --match 'mqtt.tcp.*'", 'node settings --limit 1000 -o json'],
      covers: [SETTING_LIST],
      run: (call, _args, { limit: count, match, changed = false }) => {
        const ask = { after: '', limit: count, match, isChanged: changed };
        return showRows(call, SETTING_LIST, ask, (rows) =>
          columns(['NAME', 'VALUE', 'DEFAULT', 'SOURCE', 'APPLIES'], rows.flatMap(settingRows)),
        );
      },
    }),
    RATES_VERB,
    HISTORY_VERB,
    ...EVACUATION_VERBS,
    questionVerb('node bridges', BRIDGE_LIST, {
      examples: ['node bridges', 'node bridges -o json', 'node bridges --data-path ./data'],
      columns: ['name', 'state', 'backlog', 'sent', 'received', ['LAST ERROR', faultText]],
    }),
    questionVerb('node resume', NODE_RESUME, {
      examples: ['node resume', 'node resume --yes', 'node resume --yes -o json'],
      confirm: () => 'Let the paused connectors and bridges read from and write to their real systems?',
    }),
    questionVerb('node sources', AUTH_SOURCE_LIST, {
      examples: ['node sources', 'node sources -o json', 'node sources --data-path ./data'],
      columns: ['name', 'type', 'state', 'backlog', 'succeeded', 'failed', 'errors', ['LAST ERROR', faultText]],
    }),
    questionVerb('node test-source', AUTH_SOURCE_TEST, {
      examples: ['node test-source users alice', 'node test-source people alice --tenant acme', 'node test-source people alice -o json'],
      text: ({ outcome, text, ms }) => `${outcome}: ${text} (${ms} ms)\n`,
      hasFailed: ({ outcome }) => outcome === 'failed',
    }),
  ],
};

function faultText({ lastFault, lastFaultAtMs }: { readonly lastFault: string; readonly lastFaultAtMs: number | null }): string {
  return lastFaultAtMs === null ? '-' : `${timeText(lastFaultAtMs)} ${lastFault}`;
}

function pageText({ name, roles, versions, startedAtMs, memoryBytes, disk, listeners, shards, certificates }: NodePage): string {
  const page = facts([
    ['Node', `${name} (${roles.join(', ')})`],
    ['Version', `${versions.robustmq}, Node.js ${versions.node}, OpenSSL ${versions.openssl}`],
    ['Started', timeText(startedAtMs)],
    ['Memory', bytesText(memoryBytes)],
    ['Disk', disk.freeBytes === null ? disk.path : `${disk.path}, ${bytesText(disk.freeBytes)} free`],
  ]);
  const open = listeners.map((row) => [row.name, row.address, row.connections === null ? '-' : numberText(row.connections)]);
  const load = shards.map((row) => [
    ...[String(row.shard), row.isServing ? 'up' : 'down', `${Math.round(row.busy * 100)} %`],
    ...[numberText(row.connections), numberText(row.sessions), bytesText(row.outputBytes)],
  ]);
  const ends = certificates.map((row) => [row.listener, row.kind, row.name, row.endsAtMs === null ? 'never' : timeText(row.endsAtMs)]);
  return [
    page,
    columns(['LISTENER', 'ADDRESS', '>CONNECTIONS'], open),
    columns(['>SHARD', 'STATE', '>BUSY', '>CONNECTIONS', '>SESSIONS', '>OUTPUT'], load),
    ...(ends.length === 0 ? [] : [columns(['LISTENER', 'KIND', 'CERTIFICATE', 'EXPIRES'], ends)]),
  ].join('\n');
}
