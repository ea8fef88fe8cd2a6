import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Refused, Unavailable } from '../../../src/connectors/ports.js';
import { POSTGRESQL_SINK } from '../../../src/connectors/postgresql/postgresql-sink.js';
import { certificateFor, ownerOf } from '../../auth/sources/real-server.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { DrivenWriter, raceWriters } from '../databases/driven-writer.js';
import { outcomeOf } from '../http/web-writer.js';
import { LossyProxy } from '../suite/lossy-proxy.js';
import { POSTGRESQL_RIG, startPostgresql } from '../suite/rigs/postgresql.js';
import { PASSWORD } from '../suite/stored-reading.js';

skipFileIf(withoutOpenssl());

/** A type, JSON that fits, the text of the stored value, and JSON that must be refused. */
const TYPES = [
  ['smallint', '"12"', '12', '21.5'],
  ['bigint', '9223372036854775807', '9223372036854775807', '9223372036854775808'],
  ['numeric(5,2)', '1.5', '1.50', '1.555'],
  ['numeric(3,-2)', '1200', '1200', '1250'],
  ['numeric', '0.12345678901234567890123', '0.12345678901234567890123', '"NaN"'],
  ['real', '21.1', '21.1', '16777217'],
  ['boolean', '1', 'true', '2'],
  ['boolean', '"ON"', 'true', '"TOGGLE"'],
  ['timestamp', '"2026-03-01T12:00:00.123456789Z"', '2026-03-01 12:00:00.123457', '12345'],
  ['char(3)', '"é😀c"', 'é😀c', '"abc "'],
  ['bit(2)', '"10"', '10', '"101"'],
  ['text', '"\\\\N\\t\\r\\n\\\\.\\n"', '\\N\t\r\n\\.\n', '"\\u0000"'],
  ['jsonb', '{"a":9007199254740993,"b":"\\\\u0000"}', '{"a": 9007199254740993, "b": "\\\\u0000"}', '["\\u0000"]'],
  ['bytea', '"a\\u0000"', '\\x6100', '"\\ud800"'],
  ['timestamptz', '1700000000001', '2023-11-15 07:13:20.001+09', '"now"'],
  ['timestamp(0)', '"2026-01-01T01:00:00+01:00"', '2026-01-01 00:00:00', '1700000000001'],
  ['time(1)', '"12:00:00.5"', '12:00:00.5', '"12:00:00.55"'],
  ['interval', '1500', '00:00:01.5', '0.0001'],
  ['inet', '"127.0.0.1"', '127.0.0.1/32', '"here"'],
  ['tsvector', '"a"', "'a'", `"'a"`],
  ['mood', '"calm"', 'calm', '"angry"'],
  ['price', '2.5', '2.5', '2.55'],
  ['price[]', '[[1,null],[2,3]]', '{{1.0,NULL},{2.0,3.0}}', '[-1]'],
  ['varchar(4)[]', '["NULL","\\",\\\\"]', '{"NULL","\\",\\\\"}', '["abcd "]'],
] as const;

test('the sink for PostgreSQL, on a real server', { skip: POSTGRESQL_RIG.missing() ?? false }, async (context) => {
  const { cert, key, ca } = certificateFor(context, ownerOf('postgres'));
  const rig = await startPostgresql(['timezone=Asia/Tokyo', 'ssl=on', `ssl_cert_file=${cert}`, `ssl_key_file=${key}`]);
  context.after(() => rig.close());
  const open = (table: string, options = {}, url = rig.target(table, rig.port).url): Promise<DrivenWriter> =>
    DrivenWriter.open(context, POSTGRESQL_SINK, { ...rig.target(table, rig.port), url }, options);
  const rowsOf = async (table: string): Promise<unknown[]> =>
    (await rig.sql(`SELECT t::text FROM ${table} t ORDER BY 1`)).map(({ t }) => t);

  await context.test('each type stores a value exactly or refuses it, by COPY and by upsert', async () => {
    await rig.sql(`CREATE TYPE mood AS ENUM ('calm'); CREATE DOMAIN price AS numeric(4,1) CHECK (VALUE > 0);
      CREATE TABLE types (id int PRIMARY KEY, ${TYPES.map(([type], at) => `c${at} ${type}`)})`);
    for (const [id, options] of [{}, { upsert_key: 'id' }].entries()) {
      const sink = await open('types', options);
      for (const [at, [, , , bad]] of TYPES.entries()) await sink.refused(/./, `{"id":${id},"c${at}":${bad}}`);
      await sink.write(`{"id":${id},${TYPES.map(([, good], at) => `"c${at}":${good}`)}}`);
      const [row] = await rig.sql(`SELECT ${TYPES.map((_, at) => `c${at}::text`)} FROM types WHERE id = ${id}`);
      assert.deepEqual(
        Object.values(row),
        TYPES.map(([, , stored]) => stored),
      );
    }
  });

  await context.test("missing fields give defaults or the record's time, and generated columns are left to the server", async () => {
    await rig.sql(`CREATE TABLE "Odd 'name" (id int GENERATED ALWAYS AS IDENTITY, at timestamp NOT NULL, "Te""mp" int, unit text DEFAULT 'C',
      twice int GENERATED ALWAYS AS ("Te""mp" * 2) STORED)`);
    const sink = await open("public.Odd 'name", { time_unit: 's', nul: 'replace' });
    await sink.write({ 'te"mp': 1, id: 9, twice: 9 }, { at: 1, unit: null }, { at: 2, UNIT: 'a\0' });
    assert.deepEqual(await rowsOf(`"Odd 'name"`), [
      '(1,"2023-11-14 22:13:20.123",1,C,2)',
      '(2,"1970-01-01 00:00:01",,,)',
      '(3,"1970-01-01 00:00:02",,a\ufffd,)',
    ]);
    assert.deepEqual(await sink.refused(/no column for any/, { at: 1 }, { other: 1 }), [1]);
  });

  await context.test('rounding=nearest rounds floats, decimals and times, but no integers and nothing out of range', async () => {
    await rig.sql('CREATE TABLE rounded (a real, b numeric(5,2)[], c timestamp, d int)');
    const reading = { a: 21.123456789, b: [1.005, -0.005, 0.0009], c: '2026-12-31T23:59:59.999999501Z' };
    await (await open('rounded')).refused(/rounding=nearest/, reading);
    const sink = await open('rounded', { rounding: 'nearest' });
    assert.deepEqual(await sink.refused(/too large/, { a: 1e39 }, { b: [999.995] }, { d: 1.5 }), [0, 1, 2]);
    await sink.write(reading);
    assert.deepEqual(await rowsOf('rounded'), ['(21.123457,"{1.01,-0.01,0.00}","2027-01-01 00:00:00",)']);
  });

  await context.test('an upsert applies rows in order and keeps what they leave out', async () => {
    await rig.sql('CREATE TABLE latest (id int PRIMARY KEY, a int, b int)');
    await assert.rejects(open('latest', { upsert_key: 'a' }), /no unique or exclusion constraint/);
    const sink = await open('Latest', { upsert_key: 'ID' });
    await sink.write({ id: 1, a: 1, b: 1 }, { id: 2, a: 2 }, { id: 1, b: 3 });
    await sink.write({ id: 2, b: 4 }, { id: 1 });
    assert.deepEqual(await rowsOf('latest'), ['(1,1,3)', '(2,2,4)']);
  });

  await context.test('an update keeps required columns, which only a new row needs', async () => {
    await rig.sql(`CREATE DOMAIN site AS text NOT NULL;
      CREATE TABLE meters (id int PRIMARY KEY, site site, installed date NOT NULL, updated_at date NOT NULL, "offset" int, temp int);
      INSERT INTO meters VALUES (1, 'hall', '2020-01-01', '2020-01-01', -5, 1)`);
    const sink = await open('meters', { upsert_key: 'id' });
    await sink.refused(/site/, { id: 2, temp: 2 });
    await sink.refused(/site/, { id: 1, site: null });
    await sink.write({ id: 1, temp: 2 }, { id: 2, site: 'yard' }, { id: 2, temp: 3 });
    assert.deepEqual(await rowsOf('meters'), ['(1,hall,2020-01-01,2023-11-14,-5,2)', '(2,yard,2023-11-14,2023-11-14,,3)']);
  });

  await context.test('a row that the server refuses is named, and nothing of its batch is stored', async () => {
    await rig.sql("CREATE TABLE strict (id int PRIMARY KEY CHECK (id >= 0), note text DEFAULT '', late int UNIQUE INITIALLY DEFERRED)");
    const sink = await open('strict');
    const many = Array.from({ length: 4000 }, (_, id) => ({ id, note: 'a\n'.repeat(id < 10 ? 200_000 : 1) }));
    assert.deepEqual(await sink.refused(/check constraint/, { id: 5000 }, { id: -1, note: '' }, ...many), [1]);
    assert.deepEqual(await sink.refused(/duplicate key/, ...many.with(2500, many[20])), [2500]);
    assert.deepEqual(await sink.refused(/duplicate key/, { id: 1, late: 1 }, { id: 2, late: 1 }), []);
    assert.deepEqual([await rowsOf('strict'), await sink.writer.readPosition?.()], [[], null]);
  });

  await context.test('an altered table counts from the next batch, and a dropped one blames no row', async () => {
    await rig.sql('CREATE TABLE altered (a numeric, gone int)');
    const sink = await open('altered');
    await sink.write({ a: 1, b: 1 });
    await rig.sql('ALTER TABLE altered ADD b int, DROP gone, ALTER a TYPE numeric(3,0)');
    await sink.refused(/rounded/, { a: 1.5 });
    await sink.write({ a: 2, b: 2 });
    assert.deepEqual(await rowsOf('altered'), ['(1,)', '(2,2)']);
    await rig.sql('DROP TABLE altered');
    await assert.rejects(sink.write({ a: 3 }), (error) => !(error instanceof Refused || error instanceof Unavailable));
  });

  await context.test('views, partitions and row-level security', async () => {
    await rig.sql(`CREATE TABLE parts (a int, b int DEFAULT 7) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF parts DEFAULT;
      CREATE VIEW shown AS SELECT *, a + 1 AS next FROM parts`);
    await (await open('parts')).write({ a: 1 });
    await (await open('shown')).write({ a: 2 });
    await rig.sql('ALTER TABLE parts ENABLE ROW LEVEL SECURITY; CREATE POLICY small ON parts USING (a < 9)');
    const sink = await open('parts');
    await sink.refused(/row-level security/, { a: 9 });
    await sink.write({ a: 3 });
    assert.deepEqual(await rowsOf('parts'), ['(1,7)', '(2,7)', '(3,7)']);
  });

  await context.test('of two writers at one position only the first writes', async () => {
    await rig.sql('CREATE TABLE raced (seq int)');
    await raceWriters(() => open('raced'));
    assert.deepEqual(await rowsOf('raced'), ['(1)', '(1)']);
  });

  await context.test('a writer that vanishes within COPY does not block its successor', async () => {
    await rig.sql('CREATE TABLE orphan (note text)');
    const proxy = await LossyProxy.open(rig.port);
    context.after(() => proxy.close());
    const dead = await open('orphan', {}, `${rig.target('', proxy.port).url}?sslmode=disable`);
    void proxy.lose('request', 'vanished');
    await assert.rejects(dead.write({ note: 'vanished' }));
    await (await open('orphan')).write({ note: 'next' });
    assert.deepEqual(await rowsOf('orphan'), ['(next)']);
  });

  await context.test('a trigger that fails on one record refuses it, and a broken or busy one refuses nothing', async () => {
    await rig.sql(`CREATE TABLE looked (n int); CREATE FUNCTION look() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN CASE NEW.n
      WHEN 0, 1, 2 THEN SELECT 1 INTO STRICT NEW.n FROM generate_series(1, NEW.n);
      WHEN 3 THEN ASSERT false;
      WHEN 4 THEN RAISE SQLSTATE 'U0001';
      WHEN 6 THEN RAISE disk_full;
      WHEN 7 THEN PERFORM FROM no_such_table;
      END CASE; RETURN NEW; END $$;
      CREATE TRIGGER look BEFORE INSERT ON looked FOR EACH ROW EXECUTE FUNCTION look()`);
    const sink = await open('looked');
    for (const n of [0, 2, 3, 4, 5]) await sink.refused(/SQLSTATE/, { n: 1 }, { n });
    await sink.write({ n: 1 });
    for (const n of [6, 7]) {
      const failing = await open('looked');
      assert.match(await outcomeOf(failing.write({ n })), n === 6 ? /^away/ : /^setup/);
      await failing.writer.close();
    }
    assert.deepEqual(await rowsOf('looked'), ['(1)']);
  });

  await context.test('reading the position waits for a commit under way', async () => {
    // The trigger holds the commit until another session waits for the sink's lock.
    await rig.sql(`CREATE TABLE slow (a int); CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS
      'BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted) LOOP PERFORM pg_sleep(0.02); END LOOP; RETURN NULL; END';
      CREATE CONSTRAINT TRIGGER held AFTER INSERT ON slow INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION hold()`);
    const [first, second] = [await open('slow'), await open('slow')];
    const written = first.write({ a: 1 });
    await eventually(
      'the commit is held',
      async () => (await rig.sql("SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'")).length > 0,
    );
    assert.equal((await second.writer.readPosition?.())?.version, 1);
    await written;
  });

  await context.test('sslmode verifies the name in the URL, not the resolved address', async () => {
    const tls_ca = readFileSync(ca, 'utf8');
    const at = (host: string, query: string): string => `postgres://sink@${host}:${rig.port}/postgres?${query}`;
    await open('raced', { tls_ca }, at('localhost', 'sslmode=verify-full'));
    await open('raced', { tls_ca }, at('127.0.0.1', 'sslmode=verify-ca'));
    await open('raced', {}, at('127.0.0.1', 'sslmode=require'));
    await assert.rejects(open('raced', { tls_ca }, at('127.0.0.1', '')), /does not match/);
    await assert.rejects(open('raced', {}, at('localhost', 'sslmode=verify-full')), /certificate/);
    await assert.rejects(open('raced', {}, at('localhost', `sslrootcert=${ca}`)), /tls_ca/);
    await assert.rejects(open('raced', {}, at('localhost', 'host=localhost')), /parameter "host"/);
  });

  await context.test('missing rights are named, and nothing comes from the environment', async (inner) => {
    await rig.sql(
      'CREATE SCHEMA closed; GRANT USAGE ON SCHEMA closed TO sink; CREATE TABLE closed.t (a int); REVOKE INSERT ON slow FROM sink',
    );
    await assert.rejects(open('closed.t'), /run: CREATE TABLE "closed"."robustmq_positions"/);
    await assert.rejects(open('slow'), /permission denied/);
    const { env } = process;
    inner.after(() => {
      process.env = env;
    });
    process.env = { ...env, PGPASSWORD: PASSWORD, PGOPTIONS: '-c no_such_setting=1', PGREPLICATION: 'true' };
    await open('raced');
    await assert.rejects(DrivenWriter.open(context, POSTGRESQL_SINK, { ...rig.target('raced', rig.port), secrets: {} }), /has none/);
  });
});
