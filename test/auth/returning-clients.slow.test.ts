import assert from 'node:assert/strict';
import { test } from 'node:test';
import mqtt from 'mqtt';
import { AS_CLIENTS_DO, comeBack } from '../../bench/macro/auth/fleet.js';
import { makeCredentials } from '../../src/auth/passwords/credentials.js';
import { startBroker, urlOf } from '../clients/running-broker.js';
import { eventually } from '../resilience/deadline.js';

/*
  Everybody comes at once and has a password of its own. RETURNING_CLIENTS=1000 plays it with the times of real clients; few are played with short ones, so
  that many of them hear first that the server is busy.
*/
const COUNT = Number(process.env.RETURNING_CLIENTS ?? 24);
const IS_WHOLE = COUNT >= 1000;
const ANSWER_MS_MAX = IS_WHOLE ? 10_000 : 30_000;

test(`returning clients: each of ${COUNT} with a password of its own is answered in time, and all get in`, async (context) => {
  const broker = await startBroker(
    context,
    'auth.anonymous=false',
    'http.enabled=true',
    'auth.mqtt_wait_max=0',
    ...(IS_WHOLE ? [] : ['auth.answer_within=300ms', 'mqtt.connect_timeout=5s']),
  );
  const accounts = Array.from({ length: COUNT }, (_, i) => ({ username: `device-${i}`, password: `secret of ${i}` }));
  const put = async ({ username: name, password }: (typeof accounts)[number]): Promise<void> => {
    const ask = { tenant: 'default', name, password, isSuperuser: null, comment: null, when: 'any', expected: null };
    await broker.query({ verb: 'ask', question: 'mqtt-user-put', ask });
  };
  for (let at = 0; at < COUNT; at += 8) await Promise.all(accounts.slice(at, at + 8).map(put));
  const over = new AbortController();
  context.after(() => over.abort());
  const times = IS_WHOLE ? AS_CLIENTS_DO : { patienceMs: 120_000, delayMs: 200, delayMsMax: 500 };
  const outcome = await comeBack(Number(new URL(urlOf(broker)).port), accounts, times, over.signal);
  const { admittedMs, answeredMs, dropped, busy } = outcome;
  context.diagnostic(
    `all in after ${Math.round(admittedMs.at(-1) ?? 0)} ms, slowest answer ${Math.round(answeredMs.at(-1) ?? 0)} ms, ${busy} times busy`,
  );
  assert.deepEqual([admittedMs.length, dropped], [COUNT, 0]);
  assert.ok((answeredMs.at(-1) ?? 0) < ANSWER_MS_MAX, `answered after ${answeredMs.at(-1)} ms`);
  if (!IS_WHOLE) assert.ok(busy > 0, 'they are too many for the time');
  // The thread of authentication says each second how it stands.
  const isTold = async (): Promise<boolean> => {
    const metrics = await (await fetch(`http://${broker.httpAddress}/metrics`)).text();
    return metrics.includes(`robustmq_passwords_total{outcome="hashed"} ${COUNT}\n`) && metrics.includes('robustmq_passwords_waiting 0\n');
  };
  await eventually('each was hashed once, and none waits', isTold, 30_000);
});

test(`returning clients: ${COUNT} MQTT.js clients with default settings are held, and none is refused`, async (context) => {
  // With these limits nearly all of them would be refused as busy if they were not held.
  const limits = ['auth.answer_within=100ms', 'auth.requests_max=1', 'auth.hashes_waiting_max=1', 'auth.hashing_threads=1'];
  const broker = await startBroker(context, 'auth.anonymous=false', ...limits);
  const users = await Promise.all(
    Array.from({ length: COUNT }, async (_, at) => ({
      name: `device-${at}`,
      passwordHash: (await makeCredentials(`secret ${at}`)).passwordHash,
    })),
  );
  await broker.query({ verb: 'ask', question: 'mqtt-user-import', ask: { users } });
  await Promise.all(
    users.map(({ name: username }, at) => {
      const client = mqtt.connect(urlOf(broker), { username, password: `secret ${at}` });
      context.after(() => client.endAsync(true));
      return new Promise((resolve, reject) => client.once('connect', resolve).on('error', reject));
    }),
  );
});
