import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { type TestContext, test } from 'node:test';
import { MQTT_SINK } from '../../../src/connectors/mqtt/sink-type.js';
import { Refused, Unavailable } from '../../../src/connectors/ports.js';
import { startMosquitto, WITHOUT_MOSQUITTO } from '../../clients/mosquitto.js';
import { connectClient, connectInbox } from '../../clients/running-broker.js';
import { freePort } from '../../harness/free-port.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { localhostAuthority } from '../messaging/other-broker.js';
import { NOW_MS, openAt, plainBatch, refusedRows, wrongSetup } from '../messaging/port-rig.js';

skipFileIf(withoutOpenssl());

const WITH_MOSQUITTO = { skip: WITHOUT_MOSQUITTO };

/** A Mosquitto on which only `site/#` is open, and a subscriber of that. */
async function start(context: TestContext) {
  const authority = localhostAuthority();
  const tlsPort = await freePort();
  writeFileSync(authority.path('acl'), 'topic site/#\nuser sink\ntopic site/#\n');
  const limits = [`user ${userInfo().username}`, `acl_file ${authority.path('acl')}`, 'max_packet_size 5000', 'set_tcp_nodelay true'];
  const tls = [`listener ${tlsPort} 127.0.0.1`, `certfile ${authority.path('server.pem')}`, `keyfile ${authority.path('server.key')}`];
  const url = await startMosquitto(context, ...limits, ...tls);
  await eventually('Mosquitto listens', () => connectClient(context, url).then(Boolean, () => false));
  const { client, inbox } = await connectInbox(context, url, { protocolVersion: 5 });
  await client.subscribeAsync('site/#', { qos: 1, rap: true });
  return { url, tlsPort, tls_ca: authority.read('ca.pem').toString(), inbox };
}

test('mqtt sink: both versions publish in order with QoS 1 over TLS, which verifies the name', WITH_MOSQUITTO, async (context) => {
  const { tlsPort, tls_ca, inbox } = await start(context);
  const batch = plainBatch(Array.from({ length: 150 }, (_, at) => ({ isRetained: at === 0, userHeaders: [['h', Buffer.from('ü')]] })));
  for (const version of ['5', '3.1.1']) {
    const writer = await openAt(context, MQTT_SINK, `mqtts://localhost:${tlsPort}`, { version, tls_ca });
    assert.deepEqual(await writer.write(batch), []);
  }
  const messages = await inbox.until(300);
  for (const [at, { topic, payload, qos, retain }] of messages.entries())
    assert.deepEqual([topic, payload, qos, retain], ['site/a', String(at % 150), 1, at % 150 === 0]);
  assert.equal(JSON.stringify(messages[0].properties.userProperties), `{"h":"ü","robustmq-id":"id-0-0-0-${NOW_MS}"}`);
  await assert.rejects(openAt(context, MQTT_SINK, `mqtts://other.test:${tlsPort}`, { tls_ca }), wrongSetup(/altnames/));
});

test('mqtt sink: refuses the messages that cannot be published, and goes on', WITH_MOSQUITTO, async (context) => {
  const { url, inbox } = await start(context);
  const writer = await openAt(context, MQTT_SINK, url, {});
  const invalid = plainBatch([{}, { topic: 'site/+' }, { topic: 'site/\n' }, { topic: null }, { userHeaders: [['h', Buffer.of(255)]] }]);
  await assert.rejects(writer.write(invalid), refusedRows(1, 2, 3, 4));
  await assert.rejects(
    writer.write(plainBatch([{ topic: `site${'/a'.repeat(300)}` }])),
    Refused,
    'Mosquitto disconnects over so many levels',
  );
  const refusals = await writer.write(plainBatch([{ topic: 'closed' }, { value: Buffer.alloc(6000) }, {}]));
  assert.match(refusals.map(({ row, reason }) => `${row} ${reason}`).join(), /^0 .*may not publish.*,1 .*larger[^,]*$/);
  assert.equal((await inbox.until(1))[0].payload, '2');
  await assert.rejects((await openAt(context, MQTT_SINK, url, { topic: 'closed' })).write(plainBatch([{}])), wrongSetup(/may not publish/));
  await Promise.all([assert.rejects(writer.write(plainBatch([{}])), Unavailable), writer.close()]);
});
