import assert from 'node:assert/strict';
import { createPrivateKey } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { CASSANDRA_SINK } from '../../../src/connectors/cassandra/cassandra-sink.js';
import { certificateFor } from '../../auth/sources/real-server.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { DrivenWriter, RECORD_MS } from '../databases/driven-writer.js';
import { CASSANDRA_RIG, startCassandra } from '../suite/rigs/cassandra.js';

skipFileIf(withoutOpenssl());

/** A type, JSON that fits in the spelling of the server's toJson, and JSON that must be refused. */
const TYPES = [
  ['tinyint', '-128', '300'],
  ['bigint', '-9223372036854775808', '21.5'],
  ['varint', '-18446744073709551616', '0.5'],
  ['decimal', '-0.12345678901234567890123', '"much"'],
  ['float', '21.1', '16777217'],
  ['ascii', `"'; --"`, '"é"'],
  ['timestamp', '"2026-01-01 00:00:00.001Z"', '0.5'],
  ['date', '"1969-12-31"', '1'],
  ['time', '"12:00:00.000000001"', '"12:61"'],
  ['inet', '"127.0.0.1"', '"127.0.0.256"'],
  ['timeuuid', '"abababab-abab-1bab-abab-abababababab"', '"abababab-abab-4bab-abab-abababababab"'],
  ['list<int>', '[1, 1]', '[null]'],
  ['map<int, boolean>', '{"1": true}', '{"a":true}'],
  ['tuple<int, text>', '[1, null]', '[1,"a",2]'],
  ['frozen<place>', '{"x": 1, "y": null}', '{"z":1}'],
] as const;

test('the sink for Cassandra, on a real server', { skip: CASSANDRA_RIG.missing() ?? false }, async (context) => {
  const { cert, key, ca } = certificateFor(context);
  writeFileSync(key, `${createPrivateKey(readFileSync(key)).export({ type: 'pkcs8', format: 'pem' })}${readFileSync(cert)}`);
  const ssl_context_factory = { class_name: 'org.apache.cassandra.security.PEMBasedSslContextFactory' };
  const rig = await startCassandra({
    max_mutation_size: '1MiB',
    client_encryption_options: { enabled: true, optional: true, keystore: key, truststore: ca, ssl_context_factory },
  });
  context.after(() => rig.close());
  const open = (table: string, options = {}, url = rig.target(table, rig.port).url): Promise<DrivenWriter> =>
    DrivenWriter.open(context, CASSANDRA_SINK, { ...rig.target(table, rig.port), url }, options);
  const select = async (what: string): Promise<unknown[][]> => (await rig.cql(`SELECT ${what}`)).map(Object.values);

  await context.test('each type stores a value exactly or refuses it', async () => {
    await rig.cql(
      'CREATE TYPE plant.place (x int, y int)',
      `CREATE TABLE plant.types (topic text PRIMARY KEY, ${TYPES.map(([type], at) => `c${at} ${type}`)})`,
    );
    const sink = await open('Types');
    assert.deepEqual(await sink.refused(/./, ...TYPES.map(([, , bad], at) => `{"c${at}":${bad}}`)), [...TYPES.keys()]);
    await sink.write(`{${TYPES.map(([, good], at) => `"c${at}":${good}`)}}`);
    assert.deepEqual(await select(`${TYPES.map((_, at) => `toJson(c${at})`)} FROM plant.types`), [TYPES.map(([, good]) => good)]);
  });

  await context.test('the last row of a key wins, a missing field changes nothing, and the server refuses single rows', async () => {
    await rig.cql('CREATE TABLE plant.latest (id text, at timestamp, a int, PRIMARY KEY (id, at))');
    const sink = await open('latest', { datacenter: 'datacenter1' });
    await sink.write(...Array.from({ length: 300 }, (_, at) => ({ id: 'x', a: 300 - at })));
    await rig.cql('ALTER TABLE plant.latest ADD b text');
    const refusals = await sink.write({ id: '' }, { id: 'x', b: 'new' }, { id: 'y', b: 'x'.repeat(2_000_000) });
    assert.deepEqual(
      refusals.map(({ row }) => row),
      [0, 2],
    );
    assert.deepEqual(await select('id, at, a, b FROM plant.latest'), [['x', new Date(RECORD_MS), 1, 'new']]);
  });

  await context.test('an update keeps a calibration offset, and takes nested fields and Unix seconds', async () => {
    await rig.cql('CREATE TABLE plant.meters (id text PRIMARY KEY, offset int, energy_power int, seen timestamp)');
    const sink = await open('meters');
    await sink.write({ id: 'a', offset: -5 }, { id: 'a', ENERGY: { Power: 45 }, seen: 1_772_366_400 });
    assert.deepEqual(await select('offset, energy_power, seen FROM plant.meters'), [[-5, 45, new Date('2026-03-01T12:00Z')]]);
  });

  await context.test('the connection test refuses a missing table, missing rights and a certificate for another name', async () => {
    const options = { tls_ca: readFileSync(ca, 'utf8') };
    await open('latest', options, `cassandra://sink@localhost:${rig.port}/plant`);
    await assert.rejects(open('latest', options), /does not match/);
    await assert.rejects(open('absent'), /does not exist/);
    await rig.cql(
      "CREATE KEYSPACE closed WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
      'CREATE TABLE closed.t (a int, b int, PRIMARY KEY ((a, b)))',
    );
    await assert.rejects(open('closed.t'), /no MODIFY permission/);
  });
});
