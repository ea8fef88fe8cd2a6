import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { parquetReadObjects } from 'hyparquet';
import { parseJson } from '../../../src/base/exact-json.js';
import type { Fields } from '../../../src/base/values.js';
import { FILE_SINK, S3_SINK } from '../../../src/connectors/files/file-types.js';
import { directoryFor } from '../../auth/sources/real-server.js';
import { rowOf } from '../databases/driven-writer.js';
import { batchOf, deliver, openWriter, outcomeOf, receiverFor, rowsOf } from '../http/web-writer.js';

const { PYARROW_PYTHON = '' } = process.env;

test('files: a repeated batch replaces its file, and only its own unfinished files are deleted', async (context) => {
  const folder = directoryFor(context);
  const open = () => openWriter(context, FILE_SINK, `file://${folder}`, { gzip: 'true' });
  const batch = batchOf([rowOf({ note: 'a\nb' }, { topic: '../up' })]);
  await (await open()).check();
  await (await open()).write(batch);
  const [name] = readdirSync(folder);
  assert.match(name, new RegExp(`^${batch.name}-\\w+\\.jsonl\\.gz$`));
  for (const leftover of [`.${name}.00.tmp`, '.other.tmp']) writeFileSync(join(folder, leftover), '');
  await (await open()).write(batch);
  assert.deepEqual(readdirSync(folder).sort(), ['.other.tmp', name]);
  const { topic, payload } = JSON.parse(gunzipSync(readFileSync(join(folder, name))).toString());
  assert.deepEqual([topic, payload], ['../up', { note: 'a\nb' }]);
});

test('files: only the owner can read them, unless the sink names the group', async (context) => {
  for (const [options, mode] of [
    [{}, 0o600],
    [{ readable_by: 'group' }, 0o640],
  ] as const) {
    const folder = directoryFor(context);
    await (await openWriter(context, FILE_SINK, `file://${folder}`, options)).write(batchOf([rowOf({})]));
    assert.equal(statSync(join(folder, readdirSync(folder)[0])).mode & 0o777, mode);
  }
});

test('files: a missing or forbidden folder is a wrong setup', async (context) => {
  const url = `file://${directoryFor(context)}/absent`;
  assert.match(await outcomeOf((await openWriter(context, FILE_SINK, url)).check()), /^setup: .*does not exist/);
  await assert.rejects(openWriter(context, FILE_SINK, url, {}, { folder: async () => assert.fail('not allowed') }), /not allowed/);
});

test('files: inferred columns of Parquet round nothing, and a row with too many is refused', async (context) => {
  const folder = directoryFor(context);
  const writer = await openWriter(context, FILE_SINK, `file://${folder}`, { format: 'parquet', envelope: 'false' });
  await writer.write(batchOf(rowsOf(['{"t":1,"n":9007199254740993,"m":"1"}', '{"t":21.5,"n":1,"m":0.12345678901234567890123}'])));
  assert.deepEqual(await parquetReadObjects({ file: new Uint8Array(readFileSync(join(folder, readdirSync(folder)[0]))).buffer }), [
    { t: 1, n: 9007199254740993n, m: '"1"' },
    { t: 21.5, n: 1n, m: '0.12345678901234567890123' },
  ]);
  const wide = Object.fromEntries(Array.from({ length: 1001 }, (_, at) => [`c${at}`, at]));
  const odd = ['{"__proto__":1,"a.b":2,"root":3}', wide, {}, { s: '\ud800' }];
  assert.deepEqual(Object.keys(await deliver(writer, rowsOf(odd))), ['1', '2', '3']);
});

test('files: pyarrow reads every type of column, and envelopes', {
  skip: !PYARROW_PYTHON && 'PYARROW_PYTHON is not set',
}, async (context) => {
  const script = 'import sys, json, pyarrow.parquet as p; print(json.dumps(p.read_table(sys.argv[1]).to_pylist(), default=str))';
  const roundTrip = async (options: Record<string, string>, payloads: readonly (string | object)[]): Promise<Fields[]> => {
    const folder = directoryFor(context);
    await deliver(await openWriter(context, FILE_SINK, `file://${folder}`, { format: 'parquet', ...options }), rowsOf(payloads));
    return parseJson(execFileSync(PYARROW_PYTHON, ['-c', script, folder])) as Fields[];
  };
  const time = '2023-11-14 22:13:20.123000+00:00';
  const columns = 'time:timestamp,s:string,b:boolean,i:int32,l:int64,f:float,d:double,j:json,y:bytes,none:string';
  const good = { s: '\ufeff"\n\0😀', b: true, i: -5, l: '9223372036854775807', f: 1.5, d: 0.1, j: { a: [1] }, y: 'x' };
  assert.deepEqual(await roundTrip({ columns, gzip: 'true' }, [{ i: 21.5 }, good, { f: 16777217 }]), [
    { ...good, time, l: 9223372036854775807n, j: '{"a":[1]}', y: "b'x'", none: null },
  ]);
  assert.deepEqual(await roundTrip({ columns: 'f:float', rounding: 'nearest' }, [{ f: 16777217 }]), [{ f: 16777216 }]);
  const payloads = Array.from({ length: 500 }, (_, at) => `{ "a": ${at % 7} }`);
  assert.deepEqual(
    (await roundTrip({}, payloads)).map(({ topic, timestamp, offset, payload }) => [topic, timestamp, offset, payload]),
    payloads.map((payload, offset) => ['plant/1', time, offset, payload]),
  );
});

test('S3: connects pass the allow list, faults are told apart, and a tenant gets no credentials of the node', async (context) => {
  const receiver = await receiverFor(context);
  const given = { endpoint: `http://127.0.0.1:${receiver.port}`, access_key_id: 'id', secret_access_key: 'test-secret' };
  const write = (options = {}, reach = {}) =>
    outcomeOf(
      openWriter(context, S3_SINK, 's3://bucket/in', { ...given, ...options }, reach).then((writer) =>
        writer.write(batchOf(rowsOf(['1']))),
      ),
    );
  assert.equal(await write({}, { resolve: async () => assert.fail('not allowed') }), 'setup: not allowed');
  assert.match(await write({ credentials: 'environment' }), /^setup: .*node's credentials/);
  assert.match(await write({ secret_access_key: '' }), /^setup: .*secret_access_key/);
  assert.equal(receiver.requests.length, 0);
  receiver.answer(503, '<Error><Code>SlowDown</Code></Error>');
  assert.match(await write(), /^away/);
  receiver.answer(403, '<Error><Code>SignatureDoesNotMatch</Code></Error>');
  assert.match(await write(), /^setup/);
  receiver.answer(301, '<Error><Code>PermanentRedirect</Code></Error>');
  assert.match(await write(), /^setup: .*the option region/);
  receiver.answer(200);
  assert.equal(await write(), 'done');
  assert.match(receiver.last.path, /^\/bucket\/in\/[\w-]+\.jsonl$/);
});
