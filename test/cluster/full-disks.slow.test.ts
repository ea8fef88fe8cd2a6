import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cluster } from '../harness/cluster.js';
import { type ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { withoutMounts } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { isSampled } from '../seed.js';

const MIB = 2 ** 20;
const RESERVE_MIB = 32;
const DISK_MIB = [260, 180, 140];
// One shard: up to five nodes share one machine, and each lane takes 4 MiB of a small disk.
const SETTINGS = ['runtime.shards=1', `journal.free_space_min=${RESERVE_MIB}MiB`, 'journal.segment_bytes=8MiB', 'alarms.hold=0s'];
/** It cannot be compressed, also not with the messages before it. */
const PAYLOAD = randomBytes(200_000);
const TOPICS = 12;
const OPTIONS = { skip: withoutMounts(), timeout: 5 * DEADLINE_MS };

function freeBytesOf({ dataPath }: ClusterNode): number {
  const { bavail, bsize } = statfsSync(dataPath);
  return bavail * bsize;
}

/** Publishes one message to each topic. @returns the numbers of those that were acknowledged as stored. */
async function publishRound(node: ClusterNode, prefix: string, first: number, payload: Buffer): Promise<number[]> {
  const client = await node.connect();
  const publish = (number: number): Promise<number[]> =>
    client.publishAsync(`${prefix}/${number % TOPICS}`, Buffer.concat([Buffer.from(`${number} `), payload]), { qos: 1 }).then(
      () => [number],
      () => [],
    );
  const stored = await Promise.all(Array.from({ length: TOPICS }, (_, at) => publish(first + at)));
  await client.endAsync();
  return stored.flat();
}

async function expectReadable(node: ClusterNode, numbers: readonly number[]): Promise<void> {
  const unread = new Set(numbers);
  const reader = await node.connect({}, (payload) => unread.delete(Number.parseInt(payload, 10)));
  await reader.subscribeAsync('$replay/1h/logs/#', { qos: 1 });
  await eventually('every acknowledged message is read', () => unread.size === 0, DEADLINE_MS);
  await reader.endAsync();
}

/** Starts three nodes on small, unequal disks, with the stream `logs`. */
function withSmallDisks(use: (cluster: Cluster) => Promise<void>): Promise<void> {
  return Cluster.use('loopback', async (cluster) => {
    const mounted: string[] = [];
    try {
      await cluster.startThree(undefined, ({ dataPath, number }) => {
        mkdirSync(dataPath, { recursive: true });
        execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MIB[number - 1]}m,mode=700`, 'tmpfs', dataPath]);
        mounted.push(dataPath);
        return SETTINGS;
      });
      const [first] = cluster.members;
      await first.ctl('stream', 'create', 'logs', '--partitions', '12', '--filters', 'logs/#', '--retention-bytes', '0');
      await use(cluster);
    } finally {
      for (const path of mounted) execFileSync('umount', ['-l', path]);
    }
  });
}

/** Fills the disks until every publish is refused, applies the cure, and expects the cluster to take messages again. */
function withFullDisks(cure: (cluster: Cluster, stored: readonly number[]) => Promise<unknown>): Promise<void> {
  return withSmallDisks(async (cluster) => {
    const [first] = cluster.members;
    const stored: number[] = [];
    for (let number = 0, refusedRounds = 0; refusedRounds < 3; number += TOPICS) {
      const more = await publishRound(first, 'logs', number, PAYLOAD);
      stored.push(...more);
      refusedRounds = more.length === 0 ? refusedRounds + 1 : 0;
    }
    assert.ok(stored.length * PAYLOAD.length > 80 * MIB, 'the majority was filled, and not only the smallest disk');
    for (const node of cluster.members) assert.ok(freeBytesOf(node) > (RESERVE_MIB * MIB) / 4, `${node.name} keeps a reserve`);
    await expectReadable(cluster.members[2], stored);
    await cure(cluster, stored);
    await eventually(
      'messages are taken again',
      async () => (await publishRound(first, 'other', 0, Buffer.alloc(0))).length === TOPICS,
      DEADLINE_MS,
    );
    await cluster.healthy();
  });
}

test('full disks: a node without a free byte starts and serves reads, and deleting the stream heals the cluster', OPTIONS, () =>
  withFullDisks(async ({ members: [first, , third] }, stored) => {
    await third.kill();
    const filler = join(third.dataPath, 'other-data');
    writeFileSync(filler, Buffer.alloc(freeBytesOf(third)));
    await third.start();
    await expectReadable(third, stored);
    await first.ctl('stream', 'delete', 'logs', '--yes');
    await eventually('the full node frees the removed segments', () => freeBytesOf(third) > RESERVE_MIB * MIB, DEADLINE_MS);
    rmSync(filler);
  }),
);

if (isSampled(0))
  test('full disks: a shorter retention heals the cluster', OPTIONS, () =>
    withFullDisks(({ members: [first] }) => first.ctl('stream', 'change', 'logs', '--retention-time', '1s')),
  );

if (isSampled(1))
  test('full disks: larger nodes heal the cluster, and nothing is lost', OPTIONS, () =>
    withFullDisks(async (cluster, stored) => {
      for (const _ of [4, 5]) await cluster.add(async ({ settings }) => void settings.push(...SETTINGS), '--no-wait');
      await cluster.healthy();
      await expectReadable(cluster.members[4], stored);
    }),
  );

test('full disks: a copy that has no room for its fill raises an alarm, and is filled once there is room', OPTIONS, () =>
  withSmallDisks(async (cluster) => {
    const [first, , third] = cluster.members;
    const stored: number[] = [];
    for (let round = 0; round < 30; round += 1) stored.push(...(await publishRound(first, 'logs', round * TOPICS, PAYLOAD)));
    await third.kill();
    const journal = join(third.dataPath, 'journal');
    for (const name of readdirSync(journal)) if (/^(lane|raft)-/.test(name)) rmSync(join(journal, name), { recursive: true });
    const filler = join(third.dataPath, 'other-data');
    writeFileSync(filler, Buffer.alloc(freeBytesOf(third) - (RESERVE_MIB + 4) * MIB));
    await third.start();
    await eventually('the alarm is raised', async () => /copy-stalled.*lanes 0, 1, 2/.test(await first.ctl('alarm', 'list')), DEADLINE_MS);
    rmSync(filler);
    await cluster.healthy();
    await expectReadable(third, stored);
  }),
);
