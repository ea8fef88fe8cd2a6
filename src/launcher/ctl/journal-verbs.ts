import { statSync } from 'node:fs';
import { JOURNAL_STATUS, type JournalStatus, STORAGE_SHOW, type StorageUse } from '../../admin/questions/stream-storage.js';
import { BrokerError } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { askControl } from '../control-client.js';
import { inUse, lockDataDirectory } from '../data-lock.js';
import type { CheckJournal, LaneCheck } from '../ports.js';
import { bytesText, columns, counted, json, numberText, printable } from './columns.js';
import { warnOfSilence } from './node-client.js';
import { questionVerb } from './question-verb.js';
import { confirm, type Terminal } from './terminal.js';
import { type RunCall, type VerbGroup, verb, type YesFlag, yes } from './verb.js';

const PROBE_MS = 1000;
/** Here the broker that runs is the one that is meant. */
const STOP_FIRST = 'Stop it with `robust-server stop` first; while it runs, `robust-ctl journal status` shows the state of its journal';

export const JOURNAL: VerbGroup = {
  topic: 'journal',
  summary: 'Journal files: status, verification, repair',
  verbs: [
    verb({
      verb: 'status',
      summary: 'Show the state, size and free disk space of the journal',
      args: [],
      options: [],
      examples: ['journal status', 'journal status -o json', 'journal status --data-path ./data'],
      covers: [JOURNAL_STATUS],
      run: showJournal,
    }),
    questionVerb('journal usage', STORAGE_SHOW, { text: usageText }),
    verb({
      verb: 'verify',
      summary: 'Check every file of a stopped broker for damage',
      description: 'Check every file of a stopped broker for damage, without changing it. Exits with 1 if data is damaged or missing',
      args: [],
      options: [],
      examples: ['journal verify', 'journal verify --data-path ./data', 'journal verify -o json'],
      run: verifyJournal,
    }),
    verb<YesFlag>({
      verb: 'repair',
      summary: 'Quarantine the damaged files of a stopped broker, so that it starts without them',
      description:
        'Quarantine the damaged files of a stopped broker, so that it starts without their records. The files are renamed, not deleted',
      args: [],
      options: [yes()],
      examples: ['journal repair', 'journal repair --yes --data-path ./data', 'journal repair --yes -o json'],
      run: (call, _args, flags) => repairJournal(call, flags.yes === true),
    }),
  ],
};

async function showJournal({ node, form, terminal }: RunCall): Promise<number> {
  const answer = await node.put(JOURNAL_STATUS, {});
  const usage = form === 'table' && answer.silent.length === 0 ? await node.putIfPossible(STORAGE_SHOW, {}) : null;
  await terminal.out(form === 'json' ? json(answer) : `${statusText(answer)}${usage === null ? '' : `\n${usageText(usage)}`}`);
  return warnOfSilence(terminal, answer) ? EXIT.failure : EXIT.ok;
}

/** Ends with 1 if something is damaged or missing. */
async function verifyJournal({ node, form, terminal, journal }: RunCall): Promise<number> {
  const checks = await withLock(node.dataPath, () => checkAll(node.dataPath, journal, false, terminal));
  const isCut = terminal.signal.aborted;
  // An interrupted check must not call the directory sound.
  if (form === 'json') await terminal.out(json({ lanes: checks }));
  else if (!isCut || checks.some(isDamaged)) await terminal.out(checksText(checks));
  return checks.some(isDamaged) || isCut ? EXIT.failure : EXIT.ok;
}

/** Looks first, and asks with what it found. */
async function repairJournal({ node, form, terminal, journal }: RunCall, isConfirmed: boolean): Promise<number> {
  return await withLock(node.dataPath, async () => {
    const found = await checkAll(node.dataPath, journal, false, terminal);
    if (terminal.signal.aborted) return EXIT.failure;
    const damaged = new Set(
      found.flatMap(({ lane, findings }) =>
        findings.filter((it) => it.isDamage && it.kind !== 'lost').map(({ file }) => `${lane}/${file}`),
      ),
    );
    if (damaged.size === 0) {
      const hasLosses = found.some(isDamaged);
      const advice = hasLosses ? 'no file is damaged; the missing records can only be restored from a backup' : 'nothing to repair';
      await terminal.out(form === 'json' ? json({ lanes: found }) : `${checksText(found)}${advice}\n`);
      return hasLosses ? EXIT.failure : EXIT.ok;
    }
    if (!isConfirmed) terminal.err(checksText(found));
    await confirm(terminal, isConfirmed, `Quarantine ${counted(damaged.size, 'file')}? The broker will start without their records.`);
    const repaired = await checkAll(node.dataPath, journal, true, terminal);
    await terminal.out(form === 'json' ? json({ lanes: repaired }) : `${checksText(repaired)}${renamedText(repaired)}`);
    return terminal.signal.aborted ? EXIT.failure : EXIT.ok;
  });
}

/** No broker may have the directory, nor take it meanwhile. */
async function withLock<T>(dataPath: string, run: () => Promise<T>): Promise<T> {
  if (statSync(dataPath, { throwIfNoEntry: false }) === undefined)
    throw new BrokerError('RMQ-1005', `${dataPath}: the directory does not exist`, {
      cure: "Pass the broker's data_path with --data-path",
    });
  const lock = await lockDataDirectory(dataPath, STOP_FIRST);
  try {
    // In another network namespace the lock does not show.
    if ((await askControl(dataPath, { verb: 'status' }, PROBE_MS)) !== null) throw inUse(dataPath, STOP_FIRST);
    return await run();
  } finally {
    lock.release();
  }
}

async function checkAll(
  dataPath: string,
  journal: CheckJournal,
  repairs: boolean,
  { err, hasProgress, signal }: Terminal,
): Promise<LaneCheck[]> {
  const checks: LaneCheck[] = [];
  const lanes = journal.lanesOnDisk(dataPath);
  for (const [at, lane] of lanes.entries()) {
    if (signal.aborted) break;
    if (hasProgress) err(`\r\x1b[Kreading ${lane} (${at + 1} of ${lanes.length})`);
    checks.push(await journal.checkLane(dataPath, lane, repairs));
  }
  if (hasProgress) err('\r\x1b[K');
  return checks;
}

function isDamaged({ findings }: LaneCheck): boolean {
  return findings.some((finding) => finding.isDamage);
}

/** One line if all is well; else a row for each lane. The findings follow. */
function checksText(checks: readonly LaneCheck[]): string {
  const found = checks.flatMap(({ lane, findings }) =>
    // A broker that stops before it has summed a segment does so after its next start.
    findings.filter(({ kind }) => kind !== 'unsummed').map((finding) => findingText(lane, finding)),
  );
  return `${checks.some(isDamaged) ? lanesText(checks) : soundText(checks)}${found.join('')}`;
}

function findingText(lane: string, { kind, file, what, isDamage }: LaneCheck['findings'][number]): string {
  const label = kind === 'lost' ? 'lost' : isDamage ? 'damaged' : 'note';
  return `${label}  ${file === '' ? lane : `${lane}/${file}`}: ${printable(what)}\n`;
}

function soundText(checks: readonly LaneCheck[]): string {
  const sum = (field: 'segments' | 'entries' | 'bytes'): number => checks.reduce((all, check) => all + check[field], 0);
  const entries = `${numberText(sum('entries'))} ${sum('entries') === 1 ? 'entry' : 'entries'}`;
  return `OK: ${counted(checks.length, 'lane')}, ${counted(sum('segments'), 'segment')}, ${entries}, ${bytesText(sum('bytes'))}\n`;
}

function lanesText(checks: readonly LaneCheck[]): string {
  const rows = checks.map((check) => {
    const { lane, segments, sealed, entries, bytes, findings } = check;
    const damages = findings.filter((finding) => finding.isDamage).length;
    return [lane, ...[segments, sealed, entries].map(numberText), bytesText(bytes), damages === 0 ? 'OK' : counted(damages, 'error')];
  });
  return columns(['LANE', '>SEGMENTS', '>SEALED', '>ENTRIES', '>BYTES', 'STATE'], rows);
}

function renamedText(checks: readonly LaneCheck[]): string {
  return checks.flatMap(({ lane, renamed }) => renamed.map(([from, to]) => `quarantined  ${lane}/${from} as ${to}\n`)).join('');
}

function usageText(use: StorageUse): string {
  const sizes = [
    ['Segment files', use.journalBytes],
    ['Streams, as stored', use.streamsBytes],
    ['Streams, uncompressed', use.uncompressedBytes],
    ['Internal records', use.internalBytes],
    ['Overhead', use.overheadBytes],
    ['Only in the write-ahead log', use.pendingBytes],
  ] as const;
  return `${columns(
    ['PART', '>SIZE'],
    sizes.map(([part, bytes]) => [part, bytesText(bytes)]),
  )}\n${use.text}\n`;
}

function statusText({ shards }: JournalStatus): string {
  const ofShards = shards.map(({ shard, state, commits, pendingBytes, corruptEntries }) => {
    return [String(shard), state, numberText(commits), bytesText(pendingBytes), numberText(corruptEntries)];
  });
  const ofLanes = shards.flatMap(({ shard, lanes }) =>
    lanes.map(({ lane, groups, segments, sealed, quarantined, bytes, freeBytes, segmentsRemoved }) => [
      ...[String(shard), lane < 0 ? 'memory' : String(lane), String(groups.length)],
      ...[segments, sealed, quarantined].map(numberText),
      ...[bytesText(bytes), freeBytes === null ? '-' : bytesText(freeBytes), numberText(segmentsRemoved)],
    ]),
  );
  const lanes = columns(['>SHARD', 'LANE', '>LOG GROUPS', '>SEGMENTS', '>SEALED', '>QUARANTINED', '>BYTES', '>FREE', '>REMOVED'], ofLanes);
  return `${columns(['>SHARD', 'STATE', '>COMMITS', '>PENDING', '>CORRUPT'], ofShards)}\n${lanes}`;
}
