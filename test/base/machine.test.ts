import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limitedMachine, type Machine } from '../../src/base/machine.js';
import { shardsFor } from '../../src/settings/shards-default.js';

const MIB = 2 ** 20;
const HOST_BYTES = 65_536 * MIB;
const MOUNT_2 = '30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n';

function machineWith(files: Readonly<Record<string, string | number>>): Machine {
  return limitedMachine(64, HOST_BYTES, (path) => (path in files ? `${files[path]}\n` : ''));
}

test('machine: without control groups, or without limits in them, the process has the whole host', () => {
  const host = { cpus: 64, cores: 64, memoryBytes: HOST_BYTES };
  assert.deepEqual(machineWith({}), host);
  assert.deepEqual(
    machineWith({ '/proc/self/cgroup': '0::/', '/sys/fs/cgroup/cpu.max': 'max 100000', '/sys/fs/cgroup/memory.max': 'max' }),
    host,
  );
  assert.deepEqual(
    machineWith({
      '/proc/self/cgroup': '4:memory:/\n1:cpu:/',
      '/sys/fs/cgroup/cpu/cpu.cfs_quota_us': -1,
      '/sys/fs/cgroup/cpu/cpu.cfs_period_us': 100_000,
      '/sys/fs/cgroup/memory/memory.limit_in_bytes': '9223372036854771712',
    }),
    host,
  );
});

test('machine: in nested groups of version 2 the lowest limit of each kind counts', () => {
  const machine = machineWith({
    '/proc/self/cgroup': '0::/pods/pod:1/broker',
    '/proc/self/mountinfo': MOUNT_2,
    '/sys/fs/cgroup/pods/cpu.max': '50000 100000',
    '/sys/fs/cgroup/pods/pod:1/broker/cpu.max': '400000 100000',
    '/sys/fs/cgroup/pods/pod:1/memory.high': 400 * MIB,
    '/sys/fs/cgroup/pods/pod:1/broker/memory.max': 512 * MIB,
  });
  assert.deepEqual(machine, { cpus: 0.5, cores: 1, memoryBytes: 400 * MIB });
});

test('machine: a container of version 1 finds its limits at the top of mounts that begin at its own group', () => {
  const machine = machineWith({
    '/proc/self/cgroup': '5:cpuset:/other\n4:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n0::/',
    '/proc/self/mountinfo': [
      '33 32 0:30 /docker/a /my\\040groups/cpu,cpuacct ro master:9 - cgroup cgroup rw,cpu,cpuacct',
      '36 32 0:33 /docker/a /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory',
    ].join('\n'),
    '/my groups/cpu,cpuacct/cpu.cfs_quota_us': 250_000,
    '/my groups/cpu,cpuacct/cpu.cfs_period_us': 100_000,
    '/sys/fs/cgroup/memory/memory.limit_in_bytes': 2048 * MIB,
    '/sys/fs/cgroup/memory/memory.stat': `cache 0\nhierarchical_memory_limit ${1024 * MIB}`,
  });
  assert.deepEqual(machine, { cpus: 2.5, cores: 3, memoryBytes: 1024 * MIB });
});

test('machine: the default number of shards follows the cores, as far as the memory goes', () => {
  const shards = (cores: number, mebibytes: number): number => shardsFor({ cpus: cores, cores, memoryBytes: mebibytes * MIB });
  assert.deepEqual([shards(1, 512), shards(16, 128), shards(16, 512), shards(16, 1024), shards(16, 8192)], [1, 1, 2, 6, 15]);
  assert.equal(shards(512, 2 ** 20), 256);
});
