import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Admission } from '../../src/auth/admission.js';
import { Attempt } from '../../src/auth/chain/attempt.js';
import { Chain } from '../../src/auth/chain/chain.js';
import { FORGIVEN_MS } from '../../src/auth/chain/failed-logins.js';
import { Gate } from '../../src/auth/chain/gate.js';
import { makeCredentials } from '../../src/auth/passwords/credentials.js';
import { PasswordChecker } from '../../src/auth/passwords/password-checker.js';
import { makeVerified } from '../../src/auth/passwords/verified-memory.js';
import { AccountSource } from '../../src/auth/sources/account-source.js';
import { ShownIdentity } from '../../src/auth/sources/shown-identity.js';
import { CatalogueUsers } from '../../src/auth/sources/users.js';
import { UserBook } from '../../src/auth/user-book.js';
import { ManualClock } from '../../src/base/clock.js';
import { RecordingLogger } from '../../src/base/logger.js';
import { ResourceTables } from '../../src/metadata/catalogue/resource-tables.js';
import { CountingPool, guard } from './chain/stub-source.js';
import { ScramClient } from './scram/scram-client.js';
import { factsOf } from './sources/real-server.js';

interface Scene {
  readonly admission: Admission;
  readonly clock: ManualClock;
  readonly pool: CountingPool;
  readonly tables: ResourceTables;
  readonly log: RecordingLogger;
}

/** The catalogue has alice, whose password is `secret`. */
async function scene(): Promise<Scene> {
  const tables = new ResourceTables();
  const user = { tenant: 'default', name: 'alice', isSuperuser: true, comment: '', revision: 1 };
  tables.put('user', { ...user, ...(await makeCredentials('secret')) });
  const users = new UserBook(() => tables);
  const clock = new ManualClock();
  const pool = new CountingPool();
  const log = new RecordingLogger();
  const sources = [
    guard(new ShownIdentity('certificate', users), { name: 'certificate' }),
    guard(new AccountSource(new CatalogueUsers(users, clock)), { name: 'users' }),
  ];
  const chain = new Chain(sources, new PasswordChecker(pool, makeVerified(), () => clock.nowMs()));
  const backOff = { failures_max: 3, backoff: 1000, backoff_max: 8000 };
  const admission = new Admission({ chainOf: () => chain, users, backOff, decoyKey: () => Buffer.alloc(32), clock, log });
  return { admission, clock, pool, tables, log };
}

async function outcomeOf({ admission }: Scene, name: string, password: string, address = '10.0.0.1', clientId = 'c'): Promise<string> {
  const outcome = await admission.admit({ ...factsOf(name, password, clientId), address });
  return outcome.kind === 'admitted' ? `in as ${outcome.identity.user}` : outcome.why;
}

test('admission: a user of the catalogue is who the password says', async () => {
  const at = await scene();
  const outcome = await at.admission.admit(factsOf('alice', 'secret', 'c9'));
  assert.ok(outcome.kind === 'admitted');
  const { tenant, user, clientId, isSuperuser, source, rules } = outcome.identity;
  assert.deepEqual([tenant, user, clientId, isSuperuser, source, rules], ['default', 'alice', 'c9', true, 'users', null]);
  assert.equal(await outcomeOf(at, 'alice', 'wrong'), 'bad-credentials');
  assert.equal(await outcomeOf(at, 'bob', 'secret'), 'bad-credentials');
  assert.equal((await at.admission.admit(factsOf('alice', 'secret', 'c', 'other'))).kind, 'refused', 'users are of their tenant');
});

test('admission: who guesses too often is refused without a hash until the wait is over; others are not, and it is logged once', async () => {
  const at = await scene();
  for (const guess of ['a', 'b', 'c']) assert.equal(await outcomeOf(at, 'alice', guess), 'bad-credentials');
  const hashes = at.pool.verified;
  for (let i = 0; i < 1000; i += 1) assert.equal(await outcomeOf(at, 'alice', `guess ${i}`), 'busy');
  assert.equal(at.pool.verified, hashes);
  assert.equal(await outcomeOf(at, 'alice', 'secret', '10.0.0.2'), 'in as alice');
  at.clock.advance(1000);
  assert.equal(await outcomeOf(at, 'alice', 'd'), 'bad-credentials');
  at.clock.advance(1000);
  assert.equal(await outcomeOf(at, 'alice', 'secret'), 'busy', 'a password that was right elsewhere is a guess here');
  at.clock.advance(1000);
  assert.equal(await outcomeOf(at, 'alice', 'secret'), 'in as alice');
  assert.equal(at.log.records.filter(({ event }) => event === 'auth.back-off').length, 1);
});

test('admission: credentials that were good lately do not wait for what others guess at the same address', async () => {
  const at = await scene();
  assert.equal(await outcomeOf(at, 'alice', 'secret'), 'in as alice');
  for (const guess of ['a', 'b', 'c']) await outcomeOf(at, 'alice', guess, '10.0.0.1', 'guesser');
  assert.equal(await outcomeOf(at, 'alice', 'd', '10.0.0.1', 'guesser'), 'busy');
  assert.equal(await outcomeOf(at, 'alice', 'secret'), 'in as alice');
  assert.equal(await outcomeOf(at, 'alice', 'secret', '10.0.0.1', 'guesser'), 'busy', 'the guesser learns nothing, and gets no new tries');
  at.tables.delete('user', { tenant: 'default', name: 'alice' });
  assert.equal(await outcomeOf(at, 'alice', 'secret'), 'bad-credentials', 'and are judged as ever');
});

test("admission: a guesser that uses a known client's identifier cannot try passwords at full speed", async () => {
  const at = await scene();
  assert.equal(await outcomeOf(at, 'alice', 'secret'), 'in as alice');
  for (const guess of ['a', 'b', 'c', 'd']) await outcomeOf(at, 'alice', guess);
  assert.equal(await outcomeOf(at, 'alice', 'secret'), 'busy');
});

test('admission: a client that repeats an old password or token delays only itself, and gets in once that is right', async () => {
  const at = await scene();
  const tokenOf = (number: number): string => `eyJhbGciOiJIUzI1NiJ9.e${number}.${'s'.repeat(43)}`;
  for (let i = 0; i < 10; i += 1) assert.equal(await outcomeOf(at, 'alice', tokenOf(i), '10.0.0.1', 'tab'), 'bad-credentials');
  const hashes = at.pool.verified;
  for (let i = 0; i < 100; i += 1) assert.equal(await outcomeOf(at, 'alice', 'other', '10.0.0.1', 'plug'), 'bad-credentials');
  assert.ok(at.pool.verified <= hashes + 3);
  assert.equal(await outcomeOf(at, 'alice', 'secret'), 'in as alice');
  at.tables.put('user', {
    tenant: 'default',
    name: 'alice',
    isSuperuser: true,
    comment: '',
    revision: 2,
    ...(await makeCredentials('other')),
  });
  assert.equal(await outcomeOf(at, 'alice', 'other', '10.0.0.1', 'plug'), 'in as alice');
});

test('admission: a held login waits for the end of a delay, and only one guess is checked then', async () => {
  const at = await scene();
  for (const guess of ['a', 'b', 'c']) await outcomeOf(at, 'alice', guess);
  const hashes = at.pool.verified;
  const attempts = ['d', 'e', 'f'].map((password) => ({ password, attempt: new Attempt(true) }));
  const guesses = attempts.map(({ password, attempt }) =>
    at.admission.admit({ ...factsOf('alice', password), address: '10.0.0.1' }, attempt),
  );
  at.clock.advance(1000);
  await Promise.race(guesses);
  for (const { attempt } of attempts) attempt.end();
  await Promise.all(guesses);
  assert.equal(at.pool.verified, hashes + 1);
  const right = at.admission.admit({ ...factsOf('alice', 'secret'), address: '10.0.0.1' }, new Attempt(true));
  at.clock.advance(2000);
  assert.equal((await right).kind, 'admitted');
});

test('admission: guesses by enhanced authentication wait like the others', async () => {
  const { admission, clock } = await scene();
  const outcomeOfScram = (password: string, clientId = 'c'): string => {
    const exchange = admission.begin('SCRAM-SHA-256', factsOf(null, null, clientId));
    assert.ok(exchange !== null);
    const client = new ScramClient('SCRAM-SHA-256', 'alice', password);
    const first = exchange.step(Buffer.from(client.first));
    if (first.kind !== 'continue') return first.kind === 'refused' ? first.why : first.kind;
    const last = exchange.step(Buffer.from(client.final(Buffer.from(first.data).toString())));
    return last.kind === 'admitted' ? `in as ${last.identity.user}` : last.kind === 'refused' ? last.why : last.kind;
  };
  assert.equal(outcomeOfScram('secret'), 'in as alice');
  for (let i = 0; i < 3; i += 1) assert.equal(outcomeOfScram('wrong'), 'bad-credentials');
  assert.equal(outcomeOfScram('secret'), 'busy');
  assert.equal(outcomeOfScram('secret', 'neighbour'), 'in as alice');
  clock.advance(1000);
  assert.equal(outcomeOfScram('secret'), 'in as alice');
  for (const clientId of ['x', 'y', 'z']) assert.equal(outcomeOfScram('wrong', clientId), 'bad-credentials');
  assert.equal(outcomeOfScram('secret', 'next'), 'busy', 'new client identifiers give no further tries');
  assert.equal(outcomeOfScram('secret'), 'in as alice', 'a client that has logged in does not wait for them');
  clock.advance(FORGIVEN_MS);
  for (const clientId of ['f1', 'f2', 'f3']) assert.equal(outcomeOfScram('secret', clientId), 'in as alice');
  for (const clientId of ['f1', 'f2', 'f3']) assert.equal(outcomeOfScram('wrong', clientId), 'bad-credentials');
  assert.equal(outcomeOfScram('secret', 'next'), 'busy', 'guesses in the names of known clients count too');
  assert.equal(admission.begin('PLAIN', factsOf(null, null)), null);
});

test('admission: the logins of an account with a similar name give a guesser no new tries', async () => {
  const at = await scene();
  at.tables.put('user', {
    tenant: 'default',
    name: 'ALICE',
    isSuperuser: false,
    comment: '',
    revision: 2,
    ...(await makeCredentials('own')),
  });
  for (const guess of ['a', 'b', 'c']) {
    assert.equal(await outcomeOf(at, 'ALICE', 'own', '10.0.0.1', guess), 'in as ALICE');
    assert.equal(await outcomeOf(at, 'alice', guess), 'bad-credentials');
  }
  assert.equal(await outcomeOf(at, 'alice', 'd'), 'busy');
});

test('admission: a certificate proves its name, and no other', async () => {
  const { admission } = await scene();
  const certificate = { name: 'alice', commonName: 'x', alternativeNames: [], fingerprint: '', serial: '', notAfterMs: 5 };
  const shown = await admission.admit({ ...factsOf(null, null), certificate });
  assert.ok(shown.kind === 'admitted');
  assert.deepEqual(
    [shown.identity.user, shown.identity.source, shown.identity.isSuperuser, shown.identity.expiresAtMs],
    ['alice', 'certificate', true, 5],
  );
  assert.equal((await admission.admit({ ...factsOf('bob', 'x'), certificate })).kind, 'refused');
  assert.equal((await admission.admit({ ...factsOf(null, null), certificate: { ...certificate, name: '' } })).kind, 'refused');
});

test('admission: held guesses stop at the throttle, and a held client with the right password gets in after it', async () => {
  const { admission, pool, clock } = await scene();
  const gate = new Gate(1, 1);
  const verify = pool.verify.bind(pool);
  const hashed: string[] = [];
  pool.verify = (stored, password, asker) =>
    gate.run(asker, async () => {
      hashed.push(Buffer.from(password).toString());
      await new Promise((resolve) => setImmediate(resolve));
      return await verify(stored, password, asker);
    });
  const attempts = Array.from({ length: 20 }, () => new Attempt(true));
  const guesses = attempts.map((attempt, at) => admission.admit(factsOf('alice', `guess ${at}`), attempt));
  const right = admission.admit(factsOf('alice', 'secret'), new Attempt(true));
  await guesses[3]; // It had begun when the third failure was counted.
  await new Promise((resolve) => setImmediate(resolve));
  for (const attempt of attempts) attempt.end();
  clock.advance(8000);
  assert.equal((await right).kind, 'admitted');
  assert.deepEqual(hashed, ['guess 0', 'guess 1', 'guess 2', 'guess 3', 'secret']);
});

test('admission: a user that is deleted while its login is held does not get in', async () => {
  const { admission, pool, tables } = await scene();
  const verify = pool.verify.bind(pool);
  pool.verify = (...task) => {
    if (pool.verified === 0) tables.delete('user', { tenant: 'default', name: 'alice' });
    return verify(...task);
  };
  const outcome = await admission.admit(factsOf('alice', 'secret'), new Attempt(true));
  assert.equal(outcome.kind === 'refused' && outcome.why, 'bad-credentials');
});
