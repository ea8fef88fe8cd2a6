import { BACKUP_RESULTS_MAX, BACKUP_STATUS, type BackupRow } from '../../../admin/questions/backups.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';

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

export const BACKUP_ANSWERS: readonly Answerer[] = [
  answerer(BACKUP_STATUS, async (node) => {
    const { bodies, silent } = await node.others.askAll(BACKUP_STATUS, {});
    const others = bodies.flatMap(([, { running, latest }]) => (running === null ? latest : [running, ...latest]));
    return { ...statusOf([...(await ownRows(node)), ...others]), silent };
  }),
];

export const OWN_BACKUP_ANSWER: Answerer = answerer(BACKUP_STATUS, async (node) => ({ ...statusOf(await ownRows(node)), silent: [] }));
