import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { appendFileSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Decimal128 } from 'mongodb';
import { MONGODB_SINK } from '../../../src/connectors/mongodb/mongodb-sink.js';
import { seedsOf } from '../../../src/connectors/mongodb/seeds.js';
import { certificateFor } from '../../auth/sources/real-server.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { DrivenWriter, RECORD_MS } from '../databases/driven-writer.js';
import { MONGODB_RIG, startMongodb } from '../suite/rigs/mongodb.js';
import { PASSWORD } from '../suite/stored-reading.js';

test('mongodb+srv takes servers only from its own domain, and DNS cannot turn TLS off', async (context) => {
  context.mock.method(dns, 'resolveSrv', async () => [{ name: 'a.plant.test', port: 1 }]);
  context.mock.method(dns, 'resolveTxt', async () => [['authSource=admin', '&tls=false']]);
  const { endpoints, parameters } = await seedsOf(new URL('mongodb+srv://db.plant.test/x'), []);
  assert.deepEqual(
    [endpoints, Object.fromEntries(parameters)],
    [[{ host: 'a.plant.test', port: 1 }], { ssl: 'true', authSource: 'admin' }],
  );
  await assert.rejects(seedsOf(new URL('mongodb+srv://db.other.test/x'), []), /outside its domain/);
});

test('the sink for MongoDB, on a real replica set', { skip: MONGODB_RIG.missing() ?? withoutOpenssl() }, async (context) => {
  const { cert, key, ca } = certificateFor(context);
  appendFileSync(key, readFileSync(cert));
  const tls = ['--tlsMode=allowTLS', `--tlsCertificateKeyFile=${key}`, `--tlsCAFile=${ca}`, '--tlsAllowConnectionsWithoutCertificates'];
  const [rig, secondary] = await Promise.all([startMongodb(['--replSet=set', ...tls]), startMongodb(['--replSet=set'])]);
  context.after(() => Promise.all([rig.close(), secondary.close()]));
  const members = [rig, secondary].map(({ port }, _id) => ({ _id, host: `127.0.0.1:${port}`, priority: 1 - _id }));
  await rig.use(async (database) => {
    await database.admin().command({ replSetInitiate: { _id: 'set', members } });
    await eventually('a primary is elected', async () => (await database.command({ hello: 1 })).isWritablePrimary, 120_000);
    await database.command({ createUser: 'sink', pwd: PASSWORD, roles: ['readWrite'], writeConcern: { w: 2 } });
  });
  const open = (table: string, options = {}, url = rig.target(table, rig.port).url): Promise<DrivenWriter> =>
    DrivenWriter.open(context, MONGODB_SINK, { ...rig.target(table, rig.port), url }, options);
  const read = (table: string): Promise<unknown[]> =>
    rig.use((database) => database.collection(table).find().project({ _id: 0 }).toArray());

  await context.test('a document that an index cannot hold is refused alone', async () => {
    await rig.use((database) => database.collection('indexed').createIndexes([{ key: { at: '2d' } }, { key: { note: 'text' } }]));
    const bad = [{ at: [999, 0] }, { at: [1] }, { at: [1, 'x'] }, { at: ['x', 'y'] }, { note: 'a', language: 1 }];
    const refusals = await (await open('indexed')).write(...bad, { at: [1, 2] });
    assert.deepEqual(
      refusals.map(({ row }) => row),
      [...bad.keys()],
    );
  });

  await context.test('values keep their digits, and operators are data', async () => {
    const sink = await open('values', { time_fields: 'at', time_unit: 's' });
    await sink.write('{"a":9007199254740993,"b":[18446744073709551616,{"$date":"1970-01-01"}],"$set":{"x.y":null,"toBSON":1},"at":1.5}');
    const b = [new Decimal128('18446744073709551616'), new Date(0)];
    const stored = { a: 9007199254740993n, b, $set: { 'x.y': null, toBSON: 1 }, at: new Date(1500) };
    assert.deepEqual(await read('values'), [{ ...stored, topic: 'plant/1', time: new Date(RECORD_MS) }]);
    const bad = [{ _id: 1 }, { 'a\0': 1 }, { a: { _bsontype: 'Code' } }, `{"a":0.${'1'.repeat(40)}}`, '{"a":1e-9999}', { at: 'soon' }, {}];
    assert.deepEqual(await sink.refused(/_id/, ...bad), [...bad.keys()]);
  });

  await context.test("a repeated batch adds nothing, and a conflict in the user's own index is refused each time", async () => {
    await rig.use((database) => database.createIndex('unique', 'serial', { unique: true }));
    const sink = await open('unique');
    const batch = sink.batchOf([{ serial: 1 }, { serial: 1 }, { serial: 2 }]);
    for (const attempt of ['first', 'second'])
      assert.deepEqual(
        (await sink.writer.write(batch)).map(({ row }) => row),
        [1],
        attempt,
      );
    assert.equal((await read('unique')).length, 2);
  });

  await context.test("a time series gets the record's time if the field is missing", async () => {
    await rig.use((database) => database.createCollection('series', { timeseries: { timeField: 'at' } }));
    const sink = await open('series');
    assert.match((await sink.writer.check()).join(), /can repeat/);
    await sink.write({ a: 1 });
    assert.deepEqual(await read('series'), [{ a: 1, at: new Date(RECORD_MS), topic: 'plant/1' }]);
  });

  await context.test('the primary that a secondary names must be allowed', async () => {
    const target = rig.target('found', secondary.port);
    await assert.rejects(DrivenWriter.open(context, MONGODB_SINK, target), /not allowed/);
    await (await DrivenWriter.open(context, MONGODB_SINK, target, {}, [rig.port, secondary.port])).write({ a: 1 });
    assert.equal((await read('found')).length, 1);
  });

  await context.test('the connection test refuses missing rights, other mechanisms and a certificate for another name', async () => {
    const options = { tls_ca: readFileSync(ca, 'utf8') };
    await open('values', options, `mongodb://sink@localhost:${rig.port}/plant?tls=true&replicaSet=set`);
    await assert.rejects(open('values', options), /does not match/);
    await assert.rejects(open('values', {}, `mongodb://sink@localhost:${rig.port}/other?authSource=plant`), /may not insert/);
    await assert.rejects(open('values', {}, `mongodb://sink@localhost:${rig.port}/plant?authMechanism=PLAIN`), /parameter/);
  });
});
