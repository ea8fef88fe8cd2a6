import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connectClient } from '../../../../clients/running-broker.js';
import { ManagedBroker } from './managed-broker.js';
import { Receiver } from './receiver.js';

const broker = new ManagedBroker();
before(() => broker.process.start());
after(() => broker.dispose());

/** Runs the command that an answer suggests. */
async function follow(text: string): Promise<void> {
  const command = /^ {2}robust-ctl (.*)$/m.exec(text);
  assert.ok(command !== null, text);
  await broker.ctl(command[1].replaceAll("'", ''));
}

test('sink commands: one command gives rows on a fresh broker, with any QoS', async (context) => {
  const receiver = await Receiver.start(context);
  const client = await connectClient(context, broker.process.url);
  await client.publishAsync('fleet/1', '{"n":0}', { qos: 1 });
  const created = await broker.ctl(`sink create fleet --to ${receiver.url} --filter fleet/# --option envelope=false`);
  assert.match(created, /It reads the stream mqtt\./);
  await client.publishAsync('fleet/1', '{"n":1}', { qos: 1 });
  await receiver.until(1);
  await client.publishAsync('fleet/1', '{"n":2}', { qos: 0 });
  assert.deepEqual(await receiver.until(2), [{ n: 1 }, { n: 2 }]);
  assert.deepEqual((await broker.read('sink test fleet')).advice, []);

  await broker.ctl('sink pause fleet');
  await client.publishAsync('fleet/1', '{"n":3}', { qos: 1 });
  await broker.untilSink('fleet', ({ state, lag }) => state === 'paused' && lag === 1);
  assert.equal(receiver.rows.length, 2);
  await broker.ctl('sink update fleet --option linger=10ms');
  assert.match(await broker.ctl('sink show fleet'), /envelope=false.*linger=10ms.*paused/s);
  await broker.ctl('sink resume fleet');
  await broker.untilSink('fleet', ({ counts }) => counts.rows === 3);
  await broker.ctl('sink reset fleet --from earliest --until now --yes');
  await broker.untilSink('fleet', ({ state }) => state === 'finished');
  assert.deepEqual(receiver.rows.map(({ n }) => n).sort(), [0, 1, 1, 2, 2, 3, 3]);
  assert.match(await broker.ctl('sink list'), /fleet +default +http +finished/);
  assert.match(await broker.ctl('audit tail'), /sink-create +fleet +done/);
});

test('sink commands: dead letters are listed, discarded, retried, and deleted with their sink', async (context) => {
  const receiver = await Receiver.start(context);
  await broker.ctl(`sink create picky --to ${receiver.url} --filter picky --option envelope=false`);
  receiver.status = 422;
  for (const n of [1, 2]) await broker.ctl(`mqtt publish picky {"n":${n}}`);
  await broker.untilSink('picky', ({ deadLettersWaiting }) => deadLettersWaiting === 2);
  assert.match(await broker.ctl('sink dead-letters picky'), /422.*\{"n":1\}\n.*\{"n":2\}/);
  await broker.refuses(/has dead letters that wait/, 'sink delete picky --yes');
  receiver.status = 200;
  assert.match(await broker.ctl('sink discard picky --through 0 --yes'), /discarded 1 dead letter /);
  assert.match(await broker.ctl('sink retry picky'), /tries 1 dead letter again/);
  assert.deepEqual(await receiver.until(1), [{ n: 2 }]);
  receiver.status = 422;
  await broker.ctl('mqtt publish picky {}');
  await broker.untilSink('picky', ({ counts }) => counts.deadLetters === 3);
  await broker.ctl('sink delete picky --with-dead-letters --yes');
  assert.doesNotMatch(await broker.ctl('stream list'), /picky/);
});

test('sink commands: a wrong definition or a failed test saves nothing and names the cause', async (context) => {
  const receiver = await Receiver.start(context);
  const create = `sink create wrong --to ${receiver.url}`;
  await broker.refuses(/not a valid topic filter/, `${create} --filter a/#/b`);
  await broker.refuses(/exactly one of/, `${create} --filter a --rule r`);
  await broker.refuses(/the rule "r" does not exist/, `${create} --rule r`);
  await broker.refuses(/colour/, `${create} --filter a --option colour=red`);
  await broker.refuses(/until must be later/, `${create} --filter a --until 1h`);
  await broker.refuses(/the scheme "gopher" is unknown/, `sink create wrong --to gopher://${receiver.host} --filter a`);
  await broker.refuses(/loop/, 'sink create wrong --to topic:a/b --filter a/#');
  await broker.refuses(/letters, digits/, 'sink create wrong/name --to topic:b --filter a');
  await broker.ctl('stream create dead-letters.taken');
  await broker.refuses(/"dead-letters.taken" already exists/, 'sink create taken --to topic:b --filter a');
  receiver.status = 503;
  await broker.refuses(/RMQ-1048/, `sink create wrong --to https://${receiver.host} --filter a`);
  assert.doesNotMatch(await broker.ctl('sink list'), /wrong/);
  await broker.ctl(`sink create wrong --to https://${receiver.host} --filter a --no-test`);
  await broker.refuses(/already exists/, `${create} --filter a`);
  await broker.refuses(/is not a source/, 'source create wrong --from http: --option to_topic=a');
  await broker.refuses(/type of a sink cannot be changed/, 'sink update wrong --to topic:b');
});

test('source commands: a source is created, shown, paused and deleted', async () => {
  assert.match(await broker.ctl('source types http'), /to_topic/);
  await broker.ctl('source create pushed --from http: --option to_topic=pushed/a --option token=a-token-of-this-test');
  await broker.ctl('source update pushed --option to_topic=pushed/b');
  await broker.ctl('source pause pushed');
  assert.match(await broker.ctl('source show pushed'), /to_topic=pushed\/b.*paused/s);
  await broker.refuses(/RMQ-1023/, 'sink delete pushed --yes');
  await broker.ctl('source delete pushed --yes');
  assert.deepEqual((await broker.read('source list')).items, []);
});

test('rule commands: SQL is read in the encodings of editors, and a mistake gets a caret', async () => {
  const sql = 'SELECT \'größe\' AS word\nFROM "words"';
  const windows = `\ufeff${sql.replace('\n', '\r\n')}\r\n`;
  for (const content of [sql, windows, Buffer.from(windows, 'utf16le'), Buffer.from(windows, 'utf16le').swap16()])
    assert.match(await broker.ctl('rule test --topic words --sql-file', broker.file('a.sql', content)), /\{"word":"größe"\}/);
  await broker.refuses(/Save the file as UTF-8/, 'rule test --sql-file', broker.file('a.sql', Buffer.from(sql, 'latin1')));
  for (const line of ['rule test', 'rule create bad', 'sink create bad --to topic:b'])
    await broker.refuses(
      /line 2, column 7.*\n {3}qos, nosuch\(1\) AS b\n {8}\^\n/,
      line,
      '--sql',
      'SELECT\n\tqos, nosuch(1) AS b\nFROM "a"',
    );
});

test('rule commands: a rule in use stays, and events and origins are stored when a sink needs them', async (context) => {
  const receiver = await Receiver.start(context);
  await broker.ctl('rule create who --sql', 'SELECT clientid FROM "$events/client_connected"');
  assert.match(await broker.ctl(`sink create who --to ${receiver.url} --rule who`), /The new stream client-events/);
  const client = await connectClient(context, broker.process.url, { clientId: 'truck-7' });
  assert.deepEqual(await receiver.until(1), [{ clientid: 'truck-7' }]);
  await broker.refuses(/is used by who/, 'rule delete who --yes');

  await broker.ctl('stream create trucks --filters trucks/#');
  await follow(await broker.ctl('rule update who --sql', 'SELECT clientid AS sender FROM "trucks/#"'));
  await client.publishAsync('trucks/7', '{}', { qos: 1 });
  assert.deepEqual((await receiver.until(2))[1], { sender: 'truck-7' });
  assert.match(await broker.ctl('rule test --sink who'), /\{"sender":"truck-7"\}\n1 record, 1 row/);
  await broker.ctl('sink delete who --yes');
  await broker.ctl('rule delete who --yes');
});

test("sink commands: a dry run follows the sink's rule, and refuses no payload that a webhook passes on", async (context) => {
  const { url } = await Receiver.start(context);
  const sql = `SELECT map_get('a.b', payload, 7) AS found FROM "dotted"`;
  await broker.ctl(`sink create dotted --to ${url} --sql`, sql);
  assert.ok((await broker.ctl('rule test --sink dotted --topic dotted --payload {"a":{"b":1}}')).includes('{"found":1}'));
  await broker.ctl(`sink create plain --to ${url} --filter plain`);
  assert.match(await broker.ctl('rule test --sink plain --topic plain --payload 21.5'), /1 record, 1 row/);
  for (const name of ['dotted', 'plain']) await broker.ctl(`sink delete ${name} --yes`);
});
