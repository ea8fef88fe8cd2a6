import { BACKUP_RESULTS_MAX, BACKUP_STATUS, type BackupRow, NODE_RESUME } from '../../../../admin/questions/backups.js';
import type { Done } from '../../../../admin/questions/question.js';
import { RESTORE_PAUSE_KEY } from '../../../../metadata/restore-pause.js';
import { definitionOf } from '../../../serving/connectors/plans.js';
import { recordsOf, withEnabled } from '../connectors/ground.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { change } from './resource-answers.js';

async function ownRows({ backups, shards }: AskedNode): Promise<BackupRow[]> {
  return (await backups?.())?.rows.map((row) => ({ ...row, ...shards.ownNodeField })) ?? [];
}

/** If two backups are copying, the later one is about to be refused. */
function statusOf(rows: readonly BackupRow[]): { readonly running: BackupRow | null; readonly latest: BackupRow[] } {
  const sorted = rows.toSorted((left, right) => right.startedAtMs - left.startedAtMs);
  return {
    running: sorted.findLast(({ state }) => state === 'copying') ?? null,
    latest: sorted.filter(({ state }) => state !== 'copying').slice(0, BACKUP_RESULTS_MAX),
  };
}

/** The mark goes last, so a request that fails halfway can be repeated. */
async function resumeAfterRestore(node: AskedNode): Promise<Done> {
  const mark = node.catalogue.get('setting', RESTORE_PAUSE_KEY);
  if (mark === null) return { text: 'nothing is paused by a restore' };
  const resumed: string[] = [];
  for (const record of recordsOf(node.catalogue, 'connector', '')) {
    const definition = definitionOf(record);
    if (typeof definition === 'string' || definition.isPausedByRestore !== true) continue;
    const what = `${record.type} "${record.name}"`;
    await change(node, { kind: 'put-connector', value: withEnabled(record, true), expected: record.revision }, what);
    resumed.push(what);
  }
  await change(node, { kind: 'delete-setting', key: RESTORE_PAUSE_KEY, expected: mark.revision }, 'the pause of the restore');
  return { text: `resumed ${[...resumed, 'all bridges'].join(', ')}` };
}

export const BACKUP_ANSWERS: readonly Answerer[] = [
  answerer(NODE_RESUME, resumeAfterRestore),
  answerer(BACKUP_STATUS, async (node) => {
    const { bodies, silent } = await node.others.askAll(BACKUP_STATUS, {});
    const others = bodies.flatMap(([, { running, latest }]) => (running === null ? latest : [running, ...latest]));
    return { ...statusOf([...(await ownRows(node)), ...others]), silent };
  }),
];

export const OWN_BACKUP_ANSWER: Answerer = answerer(BACKUP_STATUS, async (node) => ({ ...statusOf(await ownRows(node)), silent: [] }));
