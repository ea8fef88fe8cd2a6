import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect as connectTcp, type Socket } from 'node:net';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import type { RunningNode } from '../../../../src/runtime/main/node.js';
import { withoutOpenssl } from '../../../harness/requirements.js';
import { eventually } from '../../../resilience/deadline.js';
import { closed, listenerOf, settingsWith } from '../../listener-rig.js';
import { DEADLINE_MS, open, TRANSPORTS, withNode } from '../../running-node.js';
import { TestAuthority } from '../../test-authority.js';

/** Samples of `/metrics` about the way in that are not 0. */
async function wayIn(node: RunningNode): Promise<Readonly<Record<string, number>>> {
  const text = await (await fetch(`http://${node.httpAddress}/metrics`)).text();
  const lines = [...text.matchAll(/^robustmq_((?:tls_handshakes|proxy_headers)\S*) (\d+)$/gm)];
  return Object.fromEntries(lines.map(([, sample, value]) => [sample, Number(value)] as const).filter(([, value]) => value > 0));
}

/** Shards count a moment after a client sees how it went. */
async function untilCounted(node: RunningNode, expected: Readonly<Record<string, number>>): Promise<void> {
  const rowsOf = (samples: object): string => JSON.stringify(Object.entries(samples).sort());
  let found = {};
  const isSo = async (): Promise<boolean> => {
    found = await wayIn(node);
    return rowsOf(found) === rowsOf(expected);
  };
  await eventually('all is counted', isSo, DEADLINE_MS / 2).catch(() => assert.deepEqual(found, expected));
}

function dial(node: RunningNode, name: string, bytes: string): Socket {
  const socket = connectTcp(listenerOf(node, name).port, '127.0.0.1');
  socket.on('error', () => {});
  socket.write(bytes);
  return socket;
}

for (const transport of TRANSPORTS) {
  test(`metrics, ${transport}: TLS handshakes are counted by listener, and those that fail by their reason`, {
    skip: withoutOpenssl(),
    timeout: DEADLINE_MS,
  }, async () => {
    const authority = new TestAuthority('ours');
    const others = new TestAuthority('theirs');
    authority.issue('server', '/CN=localhost');
    others.issue('stranger', '/CN=stranger');
    writeFileSync(authority.path('psk'), 'alice:0123456789abcdef\n');
    const files = { cert: authority.path('server.pem'), key: authority.path('server.key'), ca: authority.path('ca.pem') };
    const listeners = [
      { ...files, name: 'required', kind: 'tls', verify: 'required' },
      { ...files, name: 'optional', kind: 'tls', verify: 'optional' },
      { ...files, name: 'hasty', kind: 'tls', handshake_timeout: 100 },
      { name: 'keys', kind: 'tls', psk_file: authority.path('psk') },
    ];
    await withNode(settingsWith(transport, files, listeners, true), async (node) => {
      const tls = async (name: string, options: object): Promise<void> => {
        await closed(connectTls({ host: '127.0.0.1', port: listenerOf(node, name).port, rejectUnauthorized: false, ...options }));
      };
      const client = await open(listenerOf(node, 'mqtt.tls').url, { ca: authority.read('ca.pem') });
      await client.endAsync();
      await closed(dial(node, 'mqtt.tls', 'GET / HTTP/1.1\r\n\r\n'));
      await closed(dial(node, 'mqtt.tls', '\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x00'));
      await tls('mqtt.tls', { minVersion: 'TLSv1.1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' });
      const address = `127.0.0.1:${listenerOf(node, 'mqtt.tls').port}`;
      const doubter = spawn('openssl', ['s_client', '-connect', address, '-CAfile', others.path('ca.pem'), '-verify_return_error']);
      await once(doubter, 'close');
      const stranger = { cert: others.read('stranger.pem'), key: others.read('stranger.key') };
      await tls('required', {});
      await tls('required', stranger);
      await tls('optional', stranger);
      const offer = (version: string, ciphers: string, identity: string): object => ({
        ...{ minVersion: version, maxVersion: version, ciphers, checkServerIdentity: () => undefined },
        pskCallback: () => ({ identity, psk: Buffer.from('00', 'hex') }),
      });
      await tls('keys', offer('TLSv1.2', 'PSK', 'alice'));
      await tls('keys', offer('TLSv1.2', 'PSK', 'carol'));
      await tls('keys', offer('TLSv1.3', 'TLS_AES_128_GCM_SHA256', 'alice'));
      await closed(dial(node, 'hasty', ''));
      const counted = {
        'tls_handshakes_total{listener="mqtt.tls"}': 1,
        'tls_handshakes_failed_total{listener="mqtt.tls",reason="not-tls"}': 2,
        'tls_handshakes_failed_total{listener="mqtt.tls",reason="nothing-in-common"}': 1,
        'tls_handshakes_failed_total{listener="mqtt.tls",reason="refused-by-client"}': 1,
        'tls_handshakes_failed_total{listener="required",reason="client-certificate"}': 2,
        'tls_handshakes_failed_total{listener="optional",reason="client-certificate"}': 1,
        'tls_handshakes_failed_total{listener="keys",reason="pre-shared-key"}': 3,
        'tls_handshakes_failed_total{listener="hasty",reason="timeout"}': 1,
      };
      await untilCounted(node, counted);
      const silent = dial(node, 'mqtt.tls', '');
      await untilCounted(node, { ...counted, 'tls_handshakes_waiting{listener="mqtt.tls"}': 1 });
      silent.destroy();
      await untilCounted(node, { ...counted, 'tls_handshakes_failed_total{listener="mqtt.tls",reason="closed"}': 1 });
    });
  });

  test(`metrics, ${transport}: headers of the PROXY protocol are counted, and those that are refused by their reason`, {
    timeout: DEADLINE_MS,
  }, async () => {
    const listeners = [
      { name: 'proxied', kind: 'tcp', proxy_protocol: 'any' },
      { name: 'others', kind: 'tls', proxy_protocol: 'v1', proxy_trusted: ['10.0.0.0/8'] },
    ];
    await withNode(settingsWith(transport, {}, listeners, true), async (node) => {
      const header = 'PROXY TCP4 192.0.2.7 198.51.100.1 56324 1883\r\n';
      const good = dial(node, 'proxied', header);
      await closed(dial(node, 'proxied', 'PROXY TCP4 192.0.2.7 198.51.100.1 99999 1883\r\n'));
      await closed(dial(node, 'proxied', 'no header'));
      await closed(dial(node, 'others', header));
      dial(node, 'proxied', 'PROXY').end();
      await untilCounted(node, {
        'proxy_headers_total{listener="proxied"}': 1,
        'proxy_headers_refused_total{listener="proxied",reason="malformed"}': 2,
        'proxy_headers_refused_total{listener="proxied",reason="closed"}': 1,
        'proxy_headers_refused_total{listener="others",reason="not-trusted"}': 1,
      });
      good.destroy();
    });
  });
}
