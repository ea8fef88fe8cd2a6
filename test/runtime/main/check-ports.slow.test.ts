import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { FREE_PORTS } from '../../../bench/robust-bench/free-ports.js';
import { faultsOfPorts } from '../../../src/runtime/main/check-ports.js';
import { loadSettings } from '../../../src/settings/parse.js';

const NOBODY = 65_534;

test('check: a privileged port is a fault if the running server may not bind it, and else a warning', async () => {
  const { settings } = loadSettings({ configPath: null, assignments: [...FREE_PORTS, 'mqtt.tcp.port=4'], environment: {} });
  const isPrivileged = Number(readFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'utf8')) > 4;
  const fault = ['mqtt.tcp.port', 'mqtt.tcp.port = 4 needs root or the capability CAP_NET_BIND_SERVICE'];
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) process.seteuid?.(NOBODY);
  try {
    assert.deepEqual(await faultsOfPorts(settings, process.pid), isPrivileged ? [fault] : []);
    assert.deepEqual(await faultsOfPorts(settings, null), isPrivileged ? [[...fault, 'warning']] : []);
  } finally {
    if (isRoot) process.seteuid?.(0);
  }
});
