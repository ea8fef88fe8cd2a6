/* What an engine gives its containers: a bridge, a name server, and proxies for published ports. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import { pipeline } from 'node:stream';
import { Program, run, WORK } from './programs.js';

const HOSTS = ['broker', 'store', 'n1', 'n2', 'n3'];
const GATEWAY = '10.89.0.1';
export const RESOLV_CONF = `${WORK}/resolv.conf`;

/** @param {string} host @returns {string} */
function addressOf(host) {
  return `10.89.0.${HOSTS.indexOf(host) + 2}`;
}

/** @param {string} host @returns {string} the path of its network namespace. */
export function namespaceOf(host) {
  return `${WORK}/${host}.net`;
}

/** @returns {Promise<Program>} the name server. Everything else ends with the namespaces of this process. */
export async function openNetwork() {
  assert.deepEqual(os.networkInterfaces(), {}, 'the tests need an empty network namespace');
  for (const words of ['link set lo up', 'link add br0 up type bridge', `address add ${GATEWAY}/24 dev br0`])
    await run('ip', ...words.split(' '));
  for (const host of HOSTS) {
    const namespace = `--net=${namespaceOf(host)}`;
    fs.writeFileSync(namespaceOf(host), '');
    await run('unshare', namespace, 'ip', 'link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', host, 'netns', String(process.pid));
    await run('ip', 'link', 'set', 'dev', host, 'master', 'br0', 'up');
    for (const words of ['link set lo up', 'link set eth0 up', `address add ${addressOf(host)}/24 dev eth0`])
      await run('nsenter', namespace, 'ip', ...words.split(' '));
  }
  fs.writeFileSync(RESOLV_CONF, `nameserver ${GATEWAY}\noptions ndots:0\n`);
  const records = HOSTS.map((host) => `--host-record=${host},${addressOf(host)}`);
  const server = new Program(['dnsmasq', '--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', '--local=/#/', ...records]);
  await server.until('the name server runs', () => server.err.includes('started'));
  return server;
}

/** @param {string} host @param {{ published: string, target: number }} port @returns {Promise<net.Server>} */
export async function publish(host, { published, target }) {
  const options = { noDelay: true, allowHalfOpen: true };
  const proxy = net.createServer(options, (client) => {
    // An error closes both sockets, which is how the client learns of it.
    pipeline(client, net.connect({ ...options, host: addressOf(host), port: target }), client, () => {});
  });
  await once(proxy.listen(Number(published), '127.0.0.1'), 'listening');
  return proxy;
}
