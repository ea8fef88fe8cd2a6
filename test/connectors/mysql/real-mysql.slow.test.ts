import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MYSQL_SINK } from '../../../src/connectors/mysql/mysql-sink.js';
import { certificateFor } from '../../auth/sources/real-server.js';
import { freePort } from '../../harness/free-port.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { DrivenWriter, raceWriters } from '../databases/driven-writer.js';
import { LossyProxy } from '../suite/lossy-proxy.js';
import { MYSQL_RIG, MYSQLD, startMysql } from '../suite/rigs/mysql.js';

skipFileIf(withoutOpenssl());

/** A type, JSON that fits, the text of the stored value, and JSON that must be refused. */
const TYPES = [
  ['TINYINT', 'true', '1', '300'],
  ['BOOLEAN', '"ON"', '1', '"TOGGLE"'],
  ['DATETIME(3)', '1772366400.25', '2026-03-01 12:00:00.250', '12345'],
  ['INT', '"12"', '12', '21.5'],
  ['BIGINT UNSIGNED', '18446744073709551615', '18446744073709551615', '-1'],
  ['DECIMAL(5,2)', '1.5', '1.50', '1.555'],
  ['FLOAT', '21.1', '21.1', '16777217'],
  ['DOUBLE(5,1)', '21.1', '21.1', '21.15'],
  ['CHAR(3)', '"é😀c"', 'é😀c', '"a "'],
  ['TINYTEXT', `"?'\\\\\\u0000"`, "?'\\\0", `"${' '.repeat(256)}"`],
  ['VARCHAR(5) CHARACTER SET latin1', '"é"', 'é', '"😀"'],
  ['BINARY(2)', '"ab"', 'ab', '"a"'],
  ['JSON', '[9007199254740993]', '[9007199254740993]', MYSQLD === '' ? '"{"' : '[0.12345678901234567890123]'],
  ['TIMESTAMP(3) NULL', '1700000000001', '2023-11-15 07:13:20.001', '"1960-01-01"'],
  ['DATETIME', '"2026-01-01T01:00:00+01:00"', '2026-01-01 00:00:00', '1700000000001'],
  ['TIME', '"12:00:00"', '12:00:00', '"12:00:00.5"'],
  ['YEAR', '2026', '2026', '26'],
  ["ENUM('calm')", '"calm"', 'calm', '1'],
  ["SET('a','b')", '["a","b"]', 'a,b', '["c"]'],
] as const;

test('the sink for MySQL, on a real server', { skip: MYSQL_RIG.missing() ?? false }, async (context) => {
  const { cert, key, ca } = certificateFor(context);
  const rig = await startMysql([
    '--sql-mode=',
    '--default-time-zone=+09:00',
    '--max-allowed-packet=1M',
    `--ssl-cert=${cert}`,
    `--ssl-key=${key}`,
  ]);
  context.after(() => rig.close());
  const open = (table: string, options = {}, url = rig.target(table, rig.port).url): Promise<DrivenWriter> =>
    DrivenWriter.open(context, MYSQL_SINK, { ...rig.target(table, rig.port), url }, options);
  const select = async (what: string): Promise<unknown[][]> => (await rig.sql(`SELECT ${what}`)).map(Object.values);

  await context.test('a trigger that fails on one record refuses it', async () => {
    await rig.sql('CREATE TABLE looked (n int)');
    await rig.sql(`CREATE TRIGGER look BEFORE INSERT ON looked FOR EACH ROW CASE NEW.n
      WHEN 1 THEN SET NEW.n = 1;
      WHEN 2 THEN SET NEW.n = (SELECT 1 UNION SELECT 2);
      WHEN 3 THEN SELECT a INTO @a FROM (SELECT 1 AS a UNION SELECT 2) AS two;
      WHEN 4 THEN SIGNAL SQLSTATE '99001';
      END CASE`);
    const sink = await open('looked');
    for (const n of [2, 3, 4, 5]) await sink.refused(/./, { n: 1 }, { n });
    await sink.write({ n: 1 });
    assert.deepEqual(await select('n FROM looked'), [[1]]);
  });

  await context.test('each type stores a value exactly or refuses it, although the server is not strict', async () => {
    await rig.sql(`CREATE TABLE types (${TYPES.map(([type], at) => `c${at} ${type}`)})`);
    const sink = await open('types');
    for (const [at, [, , , bad]] of TYPES.entries()) await sink.refused(/./, `{"c${at}":${bad}}`);
    await sink.write(`{${TYPES.map(([, good], at) => `"c${at}":${good}`)}}`);
    assert.deepEqual(await select(`${TYPES.map((_, at) => `CAST(c${at} AS CHAR)`)} FROM types`), [TYPES.map(([, , stored]) => stored)]);
  });

  await context.test('defaults, generated columns, upserts and an altered table', async () => {
    await rig.sql('CREATE TABLE `a``?` (n SERIAL, id INT UNIQUE, at DATETIME NOT NULL, a INT DEFAULT 7, twice INT AS (a * 2))');
    await assert.rejects(open('"a`?"', { upsert_key: 'a' }), /needs a unique key/);
    const sink = await open('"a`?"', { upsert_key: 'id' });
    await sink.write({ id: 1, twice: 0 }, { id: 2, A: 1 });
    await rig.sql('ALTER TABLE `a``?` ADD b INT');
    await sink.write({ id: 2, b: 3 });
    assert.deepEqual(await select('id, SECOND(at), twice, b FROM `a``?` ORDER BY id'), [
      [1, 20, 14, null],
      [2, 20, 2, 3],
    ]);
  });

  await context.test('an update keeps required columns, which only a new row needs', async () => {
    await rig.sql('CREATE TABLE meters (id VARCHAR(9) PRIMARY KEY, site TEXT NOT NULL, installed DATE NOT NULL, `offset` INT, temp INT)');
    const ids = Array.from({ length: 120 }, (_, id) => `é${id}`);
    await rig.sql(`INSERT INTO meters VALUES ${ids.map((id) => `('${id}', 'hall', '2020-01-01', -5, 1)`)}`);
    const sink = await open('meters', { upsert_key: 'id' });
    await sink.refused(/site/, { id: ids[0], temp: 9 }, { id: 'new', temp: 2 });
    await sink.write(...ids.map((id) => ({ id, temp: 2 })), { id: 'new', site: 'yard' });
    assert.deepEqual(await select('site, YEAR(installed), `offset`, temp, COUNT(*) FROM meters GROUP BY 1, 2, 3, 4 ORDER BY 1'), [
      ['hall', 2020, -5, 2, 120],
      ['yard', 2023, null, null, 1],
    ]);
  });

  await context.test('a batch may exceed the packet limit, but a row may not', async () => {
    await rig.sql('CREATE TABLE large (note LONGTEXT)');
    const sink = await open('large');
    const rows = Array.from({ length: 5 }, () => ({ note: 'x'.repeat(200_000) }));
    await sink.refused(/max_allowed_packet/, ...rows, { note: 'x'.repeat(600_000) });
    await sink.write(...rows);
    assert.deepEqual(await select('COUNT(*) FROM large'), [[5]]);
  });

  await context.test('of two writers only the first writes, and one that vanishes does not block its successor', async () => {
    await rig.sql('CREATE TABLE raced (seq INT)');
    await raceWriters(() => open('raced'));
    const proxy = await LossyProxy.open(rig.port);
    context.after(() => proxy.close());
    const dead = await open('raced', {}, rig.target('', proxy.port).url);
    void proxy.lose('request', 'COMMIT');
    await assert.rejects(dead.write({ seq: 2 }));
    await (await open('raced')).write({ seq: 3 });
    assert.deepEqual(await select('seq FROM raced'), [[1], [1], [3]]);
  });

  await context.test('a URL can have the parameters of usual drivers, and a dead or read-only host is passed over', async (inner) => {
    const ports = [await freePort(), rig.port];
    const query = 'useSSL=true&charset=utf8mb4&serverTimezone=UTC&connectTimeout=10000';
    const url = `mysql://sink@${ports.map((port) => `127.0.0.1:${port}`)}/plant?${query}`;
    const openAny = (): Promise<DrivenWriter> => DrivenWriter.open(inner, MYSQL_SINK, { ...rig.target('raced', 0), url }, {}, ports);
    await rig.sql('SET GLOBAL read_only = 1');
    await assert.rejects(openAny(), /ECONNREFUSED.*read-only/);
    await rig.sql('SET GLOBAL read_only = 0');
    await openAny();
  });

  await context.test('the connection test refuses MyISAM, missing rights and a certificate for another name', async () => {
    const options = { tls_ca: readFileSync(ca, 'utf8') };
    await open('raced', options, `mysql://sink@localhost:${rig.port}/plant?ssl-mode=VERIFY_IDENTITY`);
    await open('raced', {}, `mysql://sink@127.0.0.1:${rig.port}/plant`);
    await assert.rejects(open('raced', options, `mysql://sink@127.0.0.1:${rig.port}/plant`), /does not match/);
    await rig.sql('CREATE TABLE loose (a INT) ENGINE = MyISAM; REVOKE INSERT ON plant.* FROM sink');
    await assert.rejects(open('loose'), /must be an InnoDB table/);
    await assert.rejects(open('raced'), /INSERT command denied/);
  });
});
