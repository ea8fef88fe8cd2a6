import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type EnginesInUse, enginesInUse, webSocketEngineOf } from '../../../../src/runtime/serving/listeners/engines.js';
import { listenersOf } from '../../../../src/settings/listeners.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import type { TlsEngineChoice } from '../../../../src/transport/tls/choose-engine.js';

const NATIVE_TLS: TlsEngineChoice = { kind: 'native', reason: 'native' };

async function enginesOf(mqtt: object, tls: TlsEngineChoice): Promise<EnginesInUse> {
  const definitions = listenersOf(SETTINGS_SCHEMA.parse({ mqtt }));
  const served = definitions.map(async (definition) => ({ definition, engine: await webSocketEngineOf(definition, 'native', tls) }));
  return enginesInUse(await Promise.all(served), tls);
}

test('engines: all are native by default, also behind a PROXY header', async () => {
  assert.deepEqual(await enginesOf({ ws: { proxy_protocol: 'v2' } }, NATIVE_TLS), { webSocketEngine: 'native', tlsEngine: 'native' });
});

test('engines: wss is native in both layers or in neither, and the status names the listeners that differ', async () => {
  assert.deepEqual(await enginesOf({}, { kind: 'node', reason: 'node:tls' }), {
    webSocketEngine: 'native (mqtt.ws); ws, because TLS uses node:tls (mqtt.wss)',
    tlsEngine: 'node:tls',
  });
  const { tlsEngine } = await enginesOf({ wss: { engine: 'ws' } }, NATIVE_TLS);
  assert.equal(tlsEngine, 'native (mqtt.tls, rocketmq.grpc); node:tls, because the WebSocket engine is ws (mqtt.wss)');
});
