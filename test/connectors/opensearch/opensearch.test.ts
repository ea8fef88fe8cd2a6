import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPENSEARCH_SINK } from '../../../src/connectors/opensearch/opensearch-type.js';
import { rowOf } from '../databases/driven-writer.js';
import { askServer } from '../http/receiver.js';
import { batchOf, deliver, openWriter, outcomeOf, receiverFor, rowsOf } from '../http/web-writer.js';
import { IS_ELASTICSEARCH, OPENSEARCH_RIG, startOpenSearch } from '../suite/rigs/opensearch.js';

test('OpenSearch: numbers are checked against the mapping, and each item of a 200 counts', async (context) => {
  const receiver = await receiverFor(context);
  const properties = {
    n: { type: 'long' },
    f: { type: 'float' },
    h: { type: 'half_float' },
    c: { type: 'scaled_float', scaling_factor: 100 },
  };
  let statuses = [201, 409, 400];
  receiver.respond = ({ method }, response) => {
    const items = statuses.map((status) => ({ create: { status, error: { type: 'kind', reason: 'why' } } }));
    response.end(JSON.stringify(method === 'GET' ? { i: { mappings: { properties } } } : { items }));
  };
  const writer = await openWriter(context, OPENSEARCH_SINK, `elasticsearch://db.test:${receiver.port}`, { table: 'i', api_key: 'a2V5' });
  const batch = batchOf(rowsOf([{ n: 1, f: 21.1 }, { h: [0, 21.1] }, { c: 19.99 }]));
  assert.deepEqual(await writer.write(batch), [{ row: 2, reason: 'kind: why' }]);
  assert.equal(receiver.last.headers.authorization, 'ApiKey a2V5');
  assert.match(String(receiver.last.body), /^\{"create":\{"_id":"test-/, 'the ID names the sink');
  for (const bad of [{ n: [1, 21.5] }, { n: '21.5' }, { f: 16777217 }, { h: 2049 }, { c: 0.125 }]) {
    assert.match((await deliver(writer, rowsOf([bad])))[0], /not an integer|rounded/);
  }
  for (const [kind, given] of [
    ['away', [400, 429, 201]],
    ['setup', [201, 403, 201]],
    ['setup', [201]],
  ] as const) {
    statuses = [...given];
    assert.equal((await outcomeOf(writer.write(batch))).split(':')[0], kind);
  }
});

test('OpenSearch: only dates that the server would misread are rewritten', async (context) => {
  const receiver = await receiverFor(context);
  const properties = { at: { type: 'date' }, own: { type: 'date', format: 'epoch_second' }, text: { type: 'keyword' } };
  receiver.respond = ({ method }, response) =>
    response.end(JSON.stringify(method === 'GET' ? { i: { mappings: { properties } } } : { items: [{ create: { status: 201 } }] }));
  const writer = await openWriter(context, OPENSEARCH_SINK, `opensearch://db.test:${receiver.port}`, {
    table: 'i',
    time_zone: 'Europe/Berlin',
  });
  const [local, utc] = ['2020-09-13T14:26:40', '2020-09-13T12:26:40.000Z'];
  const right = [1_600_000_000_000, `${local}+02:00`, '2020-09'];
  const others = { own: 1_600_000_000, text: local, topic: 't' };
  await writer.write(batchOf(rowsOf([{ '@timestamp': 1_600_000_000, at: [1.6e15, local, ...right], fresh: { Time: local }, ...others }])));
  const sent = JSON.parse(String(receiver.last.body).split('\n')[1]);
  assert.deepEqual(sent, { '@timestamp': utc, at: [utc, utc, ...right], fresh: { Time: utc }, ...others, topic: 'plant/1' });
  assert.match((await deliver(writer, rowsOf([{ at: 12_345 }])))[0], /not a plausible time/);
});

test('OpenSearch, on a real server', { skip: OPENSEARCH_RIG.missing() ?? false, timeout: 300_000 }, async (context) => {
  const { port, close } = await startOpenSearch();
  context.after(close);
  const open = (table: string) => openWriter(context, OPENSEARCH_SINK, `opensearch://127.0.0.1:${port}`, { table });
  const create = (table: string, mappings = {}) => askServer(port, 'PUT', `/${table}`, { mappings }).then(() => open(table));
  const sum = async (table: string, field: string): Promise<number> => {
    await askServer(port, 'POST', `/${table}/_refresh`);
    return JSON.parse(await askServer(port, 'POST', `/${table}/_search`, { aggs: { all: { sum: { field } } } })).aggregations.all.value;
  };

  await context.test('21.1 after a first value of 1 is indexed exactly, and a repeat changes nothing', async () => {
    const writer = await create('fresh', { properties: { list: { type: 'nested' } } });
    const rows = rowsOf([{ at: { t: 1 }, list: [{ n: 1 }] }, '{"at.t":21.1,"big":9007199254740993}']);
    for (const part of [rows.slice(0, 1), rows, rows]) assert.deepEqual(await deliver(writer, part), {});
    assert.equal(await sum('fresh', 'at.t'), 22.1);
  });

  await context.test('Unix seconds in a date field are indexed as that time', async () => {
    assert.deepEqual(await deliver(await create('dated', { properties: { at: { type: 'date' } } }), rowsOf([{ at: 1_600_000_000 }])), {});
    assert.equal(await sum('dated', 'at'), 1_600_000_000_000);
  });

  if (IS_ELASTICSEARCH) {
    await context.test('an index in time series mode takes each reading once, and a second one of the same time is refused', async () => {
      const settings = { mode: 'time_series', routing_path: ['topic'], time_series: { start_time: '2023-01-01T00:00:00Z' } };
      const properties = { '@timestamp': { type: 'date' }, topic: { type: 'keyword', time_series_dimension: true } };
      await askServer(port, 'PUT', '/series', { settings, mappings: { properties } });
      const batch = batchOf([rowOf({ t: 1 }), rowOf({ t: 2 }, { topic: 'other', offset: 1 })]);
      for (const isRepeat of [false, true]) assert.deepEqual(await (await open('series')).write({ ...batch, isRepeat }), []);
      assert.match((await deliver(await open('series'), rowsOf([{ t: 4 }], 2)))[2], /same dimensions/);
      assert.equal(await sum('series', 't'), 3);
    });
  }

  await context.test('odd documents are refused alone', async () => {
    const wide = Object.fromEntries(Array.from({ length: 1001 }, (_, at) => [`c${at}`, at]));
    const bad = [{ t: { a: 1 } }, { _id: 1 }, { _source: 'x' }, { '.': 'x' }, { '@timestamp': 'soon' }, wide, { m: [1, { a: 2 }] }];
    const good = [{ t: 1, s: '"}\n{"delete":{}}\n' }, '{"t":2,"__proto__":1,"type":1,"properties":{"type":2}}'];
    const writer = await create('odd');
    assert.deepEqual(await deliver(writer, rowsOf(good, 100)), {});
    assert.deepEqual(Object.keys(await deliver(writer, rowsOf([...bad, { t: 4 }]))), Object.keys(bad));
    assert.equal(await sum('odd', 't'), 7);
  });

  await context.test('a strict mapping is respected, and a data stream takes rows', async () => {
    assert.match((await deliver(await create('strict', { dynamic: 'strict' }), rowsOf([{ t: 1 }])))[0], /strict/);
    assert.doesNotMatch(await askServer(port, 'GET', '/strict/_mapping'), /double/);
    if (IS_ELASTICSEARCH) return; // Its smallest distribution has no data streams.
    await askServer(port, 'PUT', '/_index_template/flow', { index_patterns: ['flow'], data_stream: {} });
    await askServer(port, 'PUT', '/_data_stream/flow');
    assert.deepEqual(await deliver(await open('flow'), rowsOf([{ t: 1 }, { t: 0.5 }])), {});
    assert.equal(await sum('flow', 't'), 1.5);
  });

  await context.test('a missing, blocked or closed index makes no dead letters', async () => {
    assert.match(await outcomeOf((await open('absent')).check()), /^setup: .*does not exist/);
    const writer = await create('shut');
    await askServer(port, 'PUT', '/shut/_settings', { 'index.blocks.read_only_allow_delete': true });
    assert.match(await outcomeOf(deliver(writer, rowsOf([{ t: 1 }]))), /^away/);
    await askServer(port, 'PUT', '/shut/_settings', { 'index.blocks.read_only_allow_delete': null });
    await askServer(port, 'POST', '/shut/_close');
    assert.match(await outcomeOf(deliver(writer, rowsOf([{ u: 1 }]))), /^setup/);
  });
});
