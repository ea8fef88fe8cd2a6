import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { FORMAT_NEWEST, writeShape } from '../../../src/runtime/core/data-directory/journal-shape.js';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { Cluster } from '../../harness/cluster.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { eventually } from '../../resilience/deadline.js';
import { AcknowledgedRecords, retry } from './acknowledged-records.js';
import { contentOfCopy, expectIntactLog, hasRecordedNewerTable } from './copy-content.js';
import { DAMAGES, type Damage, damageFile, LANE_FILES } from './file-damage.js';

/*
  Damages the files of one of three real nodes. The node leads some lanes and follows others, and each lane gets a case of its own, so one
  restart covers several cases in both roles. By default a sample runs. DAMAGE_MATRIX=all runs every kind of file with every kind of
  damage, and any other value is a pattern for the kinds of file.
*/
const MATRIX = process.env.DAMAGE_MATRIX;
/** These files hold no data, so they are damaged along with others. */
const DISPENSABLE_FILES = ['metadata/table.version', 'metadata/write-ahead.log', 'metadata/table.mdb-lock'];
const LANES = MATRIX === undefined ? 3 : 3 * DAMAGES.length;
const SETTINGS = [
  NO_PARTITION_BLOCKS, // Default off: the first node creates a topic while it is alone, and each partition needs a lane of its own.
  'runtime.shards=1', // One shard: a node restarts faster.
  `journal.groups=${LANES}`,
  'journal.segment_bytes=1MiB',
  'journal.flush_deadline=60s',
];
/** A short record goes to the write-ahead log, and a long one to a data file. */
const SHORT_BYTES = 100;
const LONG_BYTES = 40_000;
const HALF_SEGMENT_BYTES = 2 ** 19;

type Case = readonly [file: string, damage: Damage];

interface Rig {
  readonly cluster: Cluster;
  readonly records: AcknowledgedRecords;
  readonly victim: ClusterNode;
  readonly intact: ClusterNode;
}

/** A cluster that grows from one node keeps that node's lanes, so it can have many lanes with few threads. */
async function startRig(cluster: Cluster): Promise<Rig> {
  const records = new AcknowledgedRecords(LANES);
  const victim = await cluster.add(async ({ settings, dataPath }) => {
    settings.push(...SETTINGS);
    writeShape(dataPath, FORMAT_NEWEST, { groups: LANES, groupLanes: LANES, lanes: LANES });
  });
  await records.addTopic(victim);
  await records.write(victim, SHORT_BYTES);
  const addNode = (): Promise<ClusterNode> => cluster.add(async ({ settings }) => void settings.push(...SETTINGS));
  const intact = await addNode();
  await addNode();
  await cluster.healthy();
  victim.settings.push('journal.scrub_interval=3s', 'journal.scrub_rate=32MiB');
  return { cluster, records, victim, intact };
}

/** Keeps a copy of the victim's files for rollbacks, and then changes them. @returns the path of the copy. */
async function writeHistory({ records, victim, intact }: Rig, sealsSegment: boolean): Promise<string> {
  const earlier = `${victim.dataPath}-earlier`;
  rmSync(earlier, { recursive: true, force: true });
  await retry('the files are copied', async () => {
    for (const folder of ['journal', 'metadata']) cpSync(join(victim.dataPath, folder), join(earlier, folder), { recursive: true });
  });
  await records.addTopic(victim);
  const sealing = sealsSegment ? [SHORT_BYTES, HALF_SEGMENT_BYTES, HALF_SEGMENT_BYTES] : [];
  for (const bytes of [...sealing, SHORT_BYTES, LONG_BYTES, SHORT_BYTES]) await records.write(intact, bytes);
  return earlier;
}

/** Rolling a table back is only damage once the Raft log has recorded a newer one. Until then a start simply applies the changes again. */
async function outdateTable({ records, victim, intact }: Rig, lane: number, earlier: string): Promise<void> {
  await retry(`the Raft log of lane ${lane} has recorded a newer table`, async () => {
    if (await hasRecordedNewerTable(victim, lane, earlier)) return;
    await records.write(intact, HALF_SEGMENT_BYTES); // Sealing a segment changes the table.
    assert.fail('it has not');
  });
}

/** Clients read only from leaders, so the files show whether a follower is repaired. */
async function expectEqualCopies({ victim, intact }: Rig, lanes: Iterable<readonly [number, Case]>): Promise<void> {
  for (const [lane, damaged] of lanes)
    await retry(`the copy of lane ${lane} is whole (${damaged.join(', ')})`, async () => {
      if (damaged[0].startsWith('Raft')) await expectIntactLog(victim, lane);
      assert.deepEqual(await contentOfCopy(victim, lane), await contentOfCopy(intact, lane));
    });
}

async function expectNoLoss({ cluster, records, victim }: Rig): Promise<void> {
  await records.write(victim, SHORT_BYTES);
  await records.expectAll(victim);
  await cluster.healthy(); // The victim leads its lanes again.
  await records.write(victim, SHORT_BYTES);
  await records.expectAll(victim);
}

/**
 * Applies each case to a lane that the victim leads and to one that it follows.
 * @param signal null leaves the victim running. @param extras name their files by paths in the data directory.
 */
async function damageLanes(
  rig: Rig,
  cases: readonly Case[],
  signal: 'SIGKILL' | 'SIGTERM' | null,
  extras: readonly Case[] = [],
): Promise<void> {
  const { cluster, victim } = rig;
  const sealsSegment = cases.some(([file]) => /^(sealed|table)/.test(file));
  const earlier = await writeHistory(rig, sealsSegment);
  await cluster.healthy();
  const { lanes } = await victim.lanes();
  const assigned = [true, false].flatMap((isLed) => {
    const inRole = lanes.filter(({ preferredLeader }) => (preferredLeader === victim.name) === isLed);
    return cases.map((each, at) => [inRole[at].lane, each] as const);
  });
  for (const [lane, [file, damage]] of assigned) if (file === 'table' && damage === 'roll back') await outdateTable(rig, lane, earlier);
  await expectEqualCopies(rig, assigned);
  if (signal !== null) await (signal === 'SIGKILL' ? victim.kill() : victim.stop());
  for (const [lane, [file, damage]] of assigned) {
    const folder = join('journal', `lane-${lane}`);
    const path = join(folder, LANE_FILES[file](join(victim.dataPath, folder)));
    damageFile(join(victim.dataPath, path), damage, join(earlier, path));
  }
  for (const [path, damage] of extras) damageFile(join(victim.dataPath, path), damage, join(earlier, path));
  if (signal !== null) await victim.start();
  else await expectEqualCopies(rig, assigned); // No client reads, so only the scrub can find the damage.
  await expectNoLoss(rig);
  await expectEqualCopies(rig, assigned);
}

/** Applies each kind of damage to a file that the node has only once. */
async function damageNode(rig: Rig, file: string, catalogueLeader: ClusterNode): Promise<void> {
  const { victim, intact } = rig;
  await retry('the lead of the catalogue moves', async () => {
    await intact.ask({ verb: 'ask', question: 'cluster-transfer', ask: { node: catalogueLeader.name } });
  });
  const earlier = await writeHistory(rig, false);
  const path = join(victim.dataPath, file);
  for (const damage of DAMAGES) {
    await victim.kill();
    const undamaged = readFileSync(path);
    damageFile(path, damage, join(earlier, file));
    const refusal = await victim.start().then(() => null, String);
    if (refusal === null) await expectNoLoss(rig);
    else {
      assert.match(refusal, /ended with [1-9].*RMQ-10(18|27|35)/s);
      // A refused start must leave the other files usable.
      victim.crash = null;
      writeFileSync(path, undamaged);
    }
    console.log(`${file}, ${damage}, catalogue led by ${catalogueLeader.name}: ${refusal === null ? 'started' : 'refused'}`);
  }
  if (victim.state !== 'down') return;
  await victim.start();
  await expectNoLoss(rig);
}

async function runSample(rig: Rig): Promise<void> {
  const alarms = (): number => rig.victim.warnings.filter(({ alarm }) => alarm === 'journal-damaged').length;
  await damageLanes(rig, [['table', 'roll back']], 'SIGKILL');
  await eventually('both damaged lanes have an alarm', () => alarms() === 2);
  await damageLanes(rig, [['sealed data', 'flip']], null);
}

async function runMatrix(rig: Rig, pattern: RegExp): Promise<void> {
  for (const [round, file] of Object.keys(LANE_FILES).entries()) {
    if (!pattern.test(file)) continue;
    const cases = DAMAGES.map((damage): Case => [file, damage]);
    const extras = DISPENSABLE_FILES.map((path): Case => [path, DAMAGES[round % DAMAGES.length]]);
    // An orderly stop moves the entries of a write-ahead log into the open segment, which would otherwise be empty.
    if (/^(open|Raft) segment/.test(file)) await damageLanes(rig, cases, 'SIGTERM');
    else await damageLanes(rig, cases, 'SIGKILL', extras);
    console.log(`${file}: nothing is lost`);
  }
  if (pattern.test('catalogue')) for (const leader of [rig.victim, rig.intact]) await damageNode(rig, 'metadata/table.mdb', leader);
  if (pattern.test('shape')) await damageNode(rig, 'journal/shape.json', rig.victim);
}

test('cluster: a node with damaged files loses no record, uses no offset twice, and is repaired or refuses to start', {
  timeout: MATRIX === undefined ? 300_000 : 3_600_000,
}, async () => {
  await Cluster.use('loopback', async (cluster) => {
    const rig = await startRig(cluster);
    if (MATRIX === undefined) await runSample(rig);
    else await runMatrix(rig, new RegExp(MATRIX === 'all' ? '' : MATRIX));
  });
});
