import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import amqp from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import mqtt from 'mqtt';
import { skipFileIf, withoutOpenssl } from '../../../harness/requirements.js';
import { settingsWithListeners } from '../../../harness/settings.js';
import { eventually } from '../../../resilience/deadline.js';
import { listenerOf } from '../../listener-rig.js';
import { DEADLINE_MS, settingsFor, withNode } from '../../running-node.js';
import { TestAuthority } from '../../test-authority.js';

skipFileIf(withoutOpenssl());

const NOT_AUTHORIZED = 0x87;

for (const engine of ['auto', 'node']) {
  test(`tls, engine ${engine}: a revocation disconnects its client in every protocol, and no other`, {
    timeout: 4 * DEADLINE_MS,
  }, async (context) => {
    const authority = new TestAuthority('plant');
    for (const name of ['server', 'good', 'stolen']) authority.issue(name, `/CN=${name}`);
    authority.revoke();
    const files = {
      cert: authority.path('server.pem'),
      key: authority.path('server.key'),
      ca: authority.path('ca.pem'),
      crl: authority.path('crl.pem'),
    };
    const tls = { ...files, verify: 'required', enabled: true };
    const settings = settingsWithListeners(['mqtt.tls', 'mqtt.wss', 'kafka.tls', 'amqp.tls', 'rocketmq.broker'], {
      data_path: settingsFor('native', 3).data_path,
      runtime: { shards: 3, tls_engine: engine },
      mqtt: { tls, wss: tls },
      kafka: { tls },
      amqp: { tls },
      rocketmq: { broker: { ...tls, tls_mode: 'enforcing' } },
    });
    await withNode(settings, async (node) => {
      const portOf = (name: string): number => listenerOf(node, name).port;
      const ended: string[] = [];
      const publishers: (() => Promise<unknown>)[] = [];
      for (const name of ['good', 'stolen']) {
        const ssl = { ...authority.pair(name), ca: authority.read('ca.pem') };
        for (const url of [`mqtts://localhost:${portOf('mqtt.tls')}`, `wss://localhost:${portOf('mqtt.wss')}/mqtt`]) {
          const client = await mqtt.connectAsync(url, { ...ssl, protocolVersion: 5, reconnectPeriod: 0 });
          context.after(() => client.endAsync(true));
          client.on('disconnect', ({ reasonCode }) => ended.push(`${name} ${url.split(':')[0]} ${reasonCode}`));
          if (name === 'good') publishers.push(() => client.publishAsync('door', 'open', { qos: 1 }));
        }
        const rabbit = await amqp.connect(`amqps://localhost:${portOf('amqp.tls')}`, { ...ssl, credentials: amqp.credentials.external() });
        rabbit.on('error', () => {}).on('close', () => ended.push(`${name} amqp`));
        const socketFactory = () =>
          connectTls({ ...ssl, host: 'localhost', port: portOf('kafka.tls') }).on('close', () => ended.push(`${name} kafka`));
        const admin = new Kafka({
          brokers: ['localhost:1'],
          logLevel: logLevel.NOTHING,
          socketFactory: ({ onConnect }) => socketFactory().on('secureConnect', onConnect),
        }).admin();
        await admin.connect();
        context.after(() => admin.disconnect());
        const rocket = connectTls({ ...ssl, host: 'localhost', port: portOf('rocketmq.broker') });
        await once(rocket, 'secureConnect');
        context.after(() => rocket.destroy());
        rocket
          .on('error', () => {})
          .on('close', () => ended.push(`${name} rocketmq`))
          .resume();
        if (name === 'good') publishers.push(() => rabbit.createChannel());
      }
      authority.revoke('stolen');
      await node.certificates.reload();
      await eventually('the stolen certificate has no connection', () => ended.length >= 5, 3000);
      for (const publish of publishers) await publish();
      const expected = ['amqp', 'kafka', `mqtts ${NOT_AUTHORIZED}`, 'rocketmq', `wss ${NOT_AUTHORIZED}`].map((what) => `stolen ${what}`);
      assert.deepEqual(ended.sort(), expected);
    });
  });
}
