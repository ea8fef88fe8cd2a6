import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MockServer, settingsOf } from './mock-servers.js';
import { factsOf, openGuarded } from './real-server.js';

/** Of database 0, whose alice is a superuser. */
const ACCOUNT = ['password_hash', `$2b$04$${'a'.repeat(21)}u${'a'.repeat(30)}a`, 'is_superuser', '1'];

test('redis: where the database may not be selected nobody is judged by the accounts of another', async (context) => {
  const asked: string[] = [];
  const server = await MockServer.open(context, {
    answer: (bytes) => {
      const commands = bytes
        .toString()
        .split(/^\*\d+\r\n/m)
        .slice(1);
      const words = commands.map((command) => {
        const name = command.split('\r\n')[1].toLowerCase();
        asked.push(name);
        if (name === 'select') return "-NOPERM this user has no permissions to run the 'select' command\r\n";
        return name === 'hgetall' ? `*4\r\n${ACCOUNT.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}` : '+OK\r\n';
      });
      return Buffer.from(words.join(''));
    },
  });
  const other = await openGuarded(context, { ...settingsOf('redis', server.port), database: 5 });
  for (const user of ['alice', 'bob']) assert.equal((await other.judge(factsOf(user, 'pw'))).kind, 'failed');
  assert.ok(!asked.includes('hgetall'), asked.join());
  const first = await openGuarded(context, { ...settingsOf('redis', server.port), database: 0 });
  assert.equal((await first.judge(factsOf('alice', 'pw'))).kind, 'account', 'which needs no selecting');
});

test('sources: one that is asked by certificate is not asked again about who is connected, which would find nobody', async (context) => {
  const server = await MockServer.open(context, 'redis');
  const rechecks = ['mqtt:${username}', 'mqtt:${certificate}'].map(async (key) => {
    const source = await openGuarded(context, { ...settingsOf('redis', server.port), key });
    return source.source.recheck !== null;
  });
  assert.deepEqual(await Promise.all(rechecks), [true, false]);
});

test('redis: a client whose key of rules cannot be formed has no account, instead of one without rules', async (context) => {
  const account = `*4\r\n${ACCOUNT.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
  const replyTo = (command: string): string => (command.includes('mqtt:user:') ? account : /hgetall/i.test(command) ? '*0\r\n' : '+OK\r\n');
  const answer = (bytes: Buffer): Buffer =>
    Buffer.from(
      String(bytes)
        .split(/^\*\d+\r\n/m)
        .slice(1)
        .map(replyTo)
        .join(''),
    );
  const server = await MockServer.open(context, { answer });
  const source = await openGuarded(context, { ...settingsOf('redis', server.port), rules_key: 'rules:${username}:${clientid}' });
  const kindOf = async (clientId: string) => (await source.judge({ ...factsOf('alice', 'pw'), clientId })).kind;
  assert.deepEqual([await kindOf('c1'), await kindOf('c:1')], ['account', 'ignored']);
});
