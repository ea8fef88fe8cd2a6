import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { FREE_PORTS } from '../../bench/robust-bench/free-ports.js';
import { doubtsOfMachine } from '../../src/settings/machine-doubts.js';
import { loadSettings } from '../../src/settings/parse.js';
import { brokerFolder, MAIN } from '../harness/broker-process.js';

const GIB = 2 ** 30;
const TUNED: Readonly<Record<string, string>> = {
  '/proc/self/limits': 'Max processes 100 100 processes\nMax open files            500128               1048576              files\n',
  '/proc/7/limits': 'Max open files            4096                 4096                 files\n',
  '/proc/sys/fs/file-max': '9223372036854775807\n',
  '/proc/sys/fs/epoll/max_user_watches': '500000\n',
  '/proc/sys/net/core/somaxconn': '4096\n',
  '/proc/sys/net/ipv4/tcp_max_syn_backlog': '4096\n',
  '/proc/sys/net/ipv4/tcp_mem': '375000\t500000\t750000\n',
};

function doubts(connections: number, files: typeof TUNED, pid: number | 'self' = 'self', memoryBytes = 16 * GIB): string[] {
  const loaded = loadSettings({ configPath: null, assignments: [`limits.connections_max=${connections}`], environment: {} });
  return doubtsOfMachine(loaded, pid, (path) => files[path] ?? '', memoryBytes).map(({ what }) => /needs ([^:;]*)/.exec(what)?.[1] ?? what);
}

test('machine doubts: none if the limits just suffice or cannot be read, or for the default number of connections', () => {
  assert.deepEqual(doubts(500_000, TUNED), []);
  assert.deepEqual(doubts(500_000, {}), []);
  assert.deepEqual(doubts(200_000, TUNED, 7), []);
  assert.deepEqual(doubts(128, { '/proc/sys/net/core/somaxconn': '128\n' }), []);
});

test('machine doubts: each limit that is too low is named with the value that it needs', () => {
  const low = { ...TUNED, '/proc/sys/net/core/somaxconn': '128\n', '/proc/sys/net/netfilter/nf_conntrack_max': '262144\n' };
  assert.deepEqual(doubts(500_001, low, 7, 8 * GIB), [
    'a limit of 500129 open files, but the running server has 4096',
    'fs.epoll.max_user_watches to be 500001, but it is 500000',
    'net.core.somaxconn to be 4096, but it is 128',
    'net.netfilter.nf_conntrack_max to be 500001, but it is 262144',
    'value 2 of net.ipv4.tcp_mem to be 500001, but it is 500000',
    'about 10254 MiB of memory if the clients have persistent sessions, but there are 8192 MiB',
  ]);
});

test('machine doubts: check warns of its own limit of open files, and passes', (context) => {
  const settings = [`data_path=${brokerFolder(context, 'check', tmpdir())}`, ...FREE_PORTS, 'limits.connections_max=500000'];
  const command = [process.execPath, MAIN, 'check', ...settings.flatMap((setting) => ['--set', setting])];
  const output = execFileSync('sh', ['-c', 'ulimit -n 1024 && exec "$@"', 'sh', ...command], { encoding: 'utf8' });
  assert.match(
    output,
    /: OK\nWarnings:\n.*= 500000 needs a limit of 500128 open files, but this process has 1024: further clients are refused/,
  );
});
