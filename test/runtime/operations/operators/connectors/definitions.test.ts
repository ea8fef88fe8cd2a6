import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { SystemClock } from '../../../../../src/base/clock.js';
import { Draft, TENANT_LIMITS } from '../../../../../src/runtime/operations/operators/connectors/draft.js';
import { periodOf } from '../../../../../src/runtime/operations/operators/connectors/given-times.js';
import { readUrl } from '../../../../../src/runtime/operations/operators/connectors/given-url.js';
import type { ConnectorGround } from '../../../../../src/runtime/operations/operators/connectors/ground.js';
import { endpointOf } from '../../../../../src/runtime/serving/connectors/endpoint.js';
import { EMPTY_DEFINITION, plansOf } from '../../../../../src/runtime/serving/connectors/plans.js';
import { Machine, SAMPLES } from '../../../../metadata/catalogue/samples.js';

function newMachine(): Machine {
  const machine = new Machine();
  for (const kind of ['initialise-cluster', 'put-tenant'] as const) machine.accept(SAMPLES[kind]);
  return machine;
}

function connector(name: string, definition: unknown, type = 'sink') {
  return { tenant: 'acme', name, type, settings: JSON.stringify(definition), isEnabled: true };
}

test('connector URLs: passwords and tokens are taken out', () => {
  assert.deepEqual(readUrl(' POSTGRES://ann:p%2F@ss@db:5432/iot\n', undefined), {
    shown: 'postgres://ann@db:5432/iot',
    secrets: { password: 'p/@ss' },
  });
  for (const url of [
    'https://a/T0/abcdefghijklmnopqrstuvwx',
    `https://a/${randomUUID()}`,
    'https://a/?k=1',
    'https://token@a/',
    'mysql://a/b?Password=c',
  ])
    assert.deepEqual(readUrl(url, undefined), { shown: `${url.slice(0, 5)}://a`, secrets: { url } });
  for (const url of ['https://a/api/v1/temperature-readings', 'mongodb://a/b?authSource=admin', 'topic:a/@b', 'http:'])
    assert.deepEqual(readUrl(url, undefined), { shown: url, secrets: {} });
  assert.deepEqual([readUrl('https://a/b', true).shown, readUrl('https://a/?k=1', false).shown], ['https://a', 'https://a/?k=1']);
});

test('connector URLs: whatever chooses the server is part of the endpoint', () => {
  const urls = ['kafka://a', 'kafkas://a', 'kafka://b', 'kafka://a:1', 'kafka://a?host=b'];
  assert.equal(new Set([...urls.map((url) => endpointOf(url, {})), endpointOf(urls[0], { servers: 'b' })]).size, 6);
  assert.equal(endpointOf('kafka://ann@A/path', { topic: 't' }), 'kafka://a');
});

test('connector times: ages and dates are read, and doubtful ones are refused', () => {
  const nowMs = Date.UTC(2026, 2, 8);
  const fromMs = (from: string): number => periodOf({ fromMs: nowMs, untilMs: null }, { from }, nowMs).fromMs;
  for (const text of ['7d', '168H', '2026-03-01', '2026-03-01T00:00Z', '2026-03-01 01:00:00+01:00'])
    assert.equal(fromMs(text), Date.UTC(2026, 2, 1), text);
  for (const text of ['7', '6M', '2026-02-30', '2026-13-01', '2026-03-01T00:00', '01.03.2026'])
    assert.throws(() => fromMs(text), /RMQ-1047/, text);
});

test("plans: foreign records are ignored, broken ones have a fault, and a tenant's connector is always restricted", () => {
  const machine = newMachine();
  const good = { ...EMPTY_DEFINITION, id: randomUUID(), url: 'redis://a', isRestricted: false };
  machine.accept(SAMPLES['put-secret']); // It belongs to another tenant.
  const records = [
    connector('a', good),
    connector('b', null),
    connector('c', { ...good, secrets: { password: 'db' } }),
    connector('d', {}, 's3'),
  ];
  for (const value of records) machine.accept({ kind: 'put-connector', value, expected: null });
  const [a, b, c, ...others] = plansOf(machine.catalogue.reader);
  assert.deepEqual([a.fault, a.definition.isRestricted, c.fault, others], [null, true, 'the secret "db" does not exist', []]);
  assert.match(b.fault ?? '', /its definition has no valid/);
});

test("drafts: simultaneous commits cannot pass a tenant's limit", async () => {
  const machine = newMachine();
  const { reader } = machine.catalogue;
  const ground: ConnectorGround = {
    catalogue: reader,
    clock: new SystemClock(),
    connectors: null,
    streams: { create: () => assert.fail('no stream is needed') },
    changeCatalogue: (commands) =>
      Promise.resolve().then(() => machine.applyBatch(commands.map((command) => ({ command, requestId: null })))),
  };
  const commit = (name: string, tenant = 'acme'): Promise<void> => {
    const draft = new Draft(ground, tenant);
    draft.put('connector', { ...connector(name, {}, 'other'), tenant });
    return draft.commit();
  };
  await Promise.allSettled(Array.from({ length: TENANT_LIMITS.connector + 5 }, (_, index) => commit(`c${index}`)));
  assert.equal(reader.count('connector'), TENANT_LIMITS.connector);
  await assert.rejects(commit('more'), /at most 200 connectors/);
});

test('a URL with several hosts loses its password, which is bound to all of them', () => {
  const shown = 'postgresql://ann@a:1,[::1]:2,b/db?connect_timeout=3';
  assert.deepEqual(readUrl(shown.replace('@', ':p,w%40@'), undefined), { shown, secrets: { password: 'p,w@' } });
  assert.equal(endpointOf(shown, {}), 'postgresql://a:1,[::1]:2,b');
  for (const rest of ['a,/db', 'a:1,b:x/db', 'ann:1,pass/word@a/db'])
    assert.throws(() => readUrl(`postgresql://${rest}`, undefined), /must have the form/);
});
