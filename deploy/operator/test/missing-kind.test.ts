import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { KubeConfig } from '@kubernetes/client-node';
import { nullIfAbsent } from '../src/http-error.js';
import { Kubernetes } from '../src/kubernetes.js';

test('kubernetes: a kind that its group lacks is not found, so that a pass goes on', async (context) => {
  const resources = [{ name: 'podmonitors', kind: 'PodMonitor', namespaced: true, singularName: '', verbs: [] }];
  const server = createServer((_request, response) => {
    response.writeHead(200, { 'content-type': 'application/json', connection: 'close' });
    response.end(JSON.stringify({ groupVersion: 'monitoring.coreos.com/v1', resources }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  const config = new KubeConfig();
  const { port } = server.address() as AddressInfo;
  config.loadFromClusterAndUser({ name: 'test', server: `http://127.0.0.1:${port}`, skipTLSVerify: true }, { name: 'test' });
  assert.equal(await new Kubernetes(config).list('ServiceMonitor', 'default', '').catch(nullIfAbsent), null);
});
