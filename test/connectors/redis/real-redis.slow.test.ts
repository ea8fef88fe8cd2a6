import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Unavailable } from '../../../src/connectors/ports.js';
import { REDIS_SINK } from '../../../src/connectors/redis/redis-sink.js';
import { certificateFor } from '../../auth/sources/real-server.js';
import { freePort } from '../../harness/free-port.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { DrivenWriter, raceWriters } from '../databases/driven-writer.js';
import { REDIS_RIG, startRedis } from '../suite/rigs/redis.js';

const skip = REDIS_RIG.missing() ?? false;

test('the sink for Redis, on a real server', { skip: skip || withoutOpenssl() }, async (context) => {
  const { cert, key, ca } = certificateFor(context);
  const tlsPort = await freePort();
  const rig = await startRedis(['--tls-port', String(tlsPort), '--tls-cert-file', cert, '--tls-key-file', key, '--tls-auth-clients', 'no']);
  context.after(() => rig.close());
  const open = (name: string, options = {}, url = rig.target(name, rig.port).url): Promise<DrivenWriter> =>
    DrivenWriter.open(context, REDIS_SINK, { ...rig.target(name, rig.port), url }, options);

  await context.test('it writes the four types, with their limits', async () => {
    await (await open('stream', { length_max: '2' })).write({ a: 1 }, { a: 2 }, { a: 3 });
    assert.equal(await rig.call('XLEN', 'stream'), 2);
    await (await open('list', { type: 'list', length_max: '2' })).write('1', '2', '{ "a": 3 }');
    assert.deepEqual(await rig.call('LRANGE', 'list', 0, -1), ['2', '{ "a": 3 }']);
    await (await open('hash:${topic}', { type: 'hash' })).write({ a: 1, b: [null] }, '{"a":9007199254740993}');
    assert.deepEqual(await rig.call('HMGET', 'hash:plant/1', 'a', 'b'), ['9007199254740993', '[null]']);
    await (await open('string:${id}', { type: 'string', ttl: '1h' })).write({ id: '\r\n' });
    assert.equal(await rig.call('GET', 'string:\r\n'), '{"id":"\\r\\n"}');
    assert.ok(Number(await rig.call('TTL', 'string:\r\n')) > 3000);
  });

  await context.test('of two writers at one position only the first writes', async () => {
    await raceWriters(() => open('raced'));
    assert.equal(await rig.call('XLEN', 'raced'), 2);
  });

  await context.test('TLS verifies the name in the URL', async () => {
    const options = { tls_ca: readFileSync(ca, 'utf8') };
    await open('raced', options, `rediss://sink@localhost:${tlsPort}/2`);
    await assert.rejects(open('raced', options, `rediss://sink@127.0.0.1:${tlsPort}`), /does not match/);
  });

  await context.test('a batch that cannot be written whole leaves nothing behind', async () => {
    await assert.rejects(open('list'), /is not a stream/);
    const sink = await open('${to}', { ttl: '1h' });
    assert.deepEqual(await sink.refused(/not a stream/, { to: 'fresh' }, { to: 'list' }), [1]);
    assert.deepEqual(await sink.refused(/reserved/, { to: 'fresh' }, { to: 'robustmq:position:raced' }), [1]);
    await rig.call('ACL', 'SETUSER', 'sink', 'resetkeys', '~fresh', '~robustmq:*');
    await sink.refused(/NOPERM/, { to: 'fresh' }, { to: 'forbidden' });
    await rig.call('ACL', 'SETUSER', 'sink', 'allkeys');
    await rig.call('CONFIG', 'SET', 'maxmemory', 1);
    await assert.rejects(sink.write({ to: 'fresh' }), Unavailable);
    await rig.call('CONFIG', 'SET', 'maxmemory', 0);
    await rig.call('ACL', 'SETUSER', 'sink', '-pexpire');
    await assert.rejects(sink.write({ to: 'fresh' }), /may not run PEXPIRE/);
    assert.deepEqual([await rig.call('EXISTS', 'fresh'), await sink.writer.readPosition?.()], [0, null]);
  });
});

test('the sink for Redis follows a cluster to the node of its hash tag, if that node is allowed', { skip }, async (context) => {
  const buses = [await freePort(), await freePort()];
  const nodes = await Promise.all(buses.map((bus) => startRedis(['--cluster-enabled', 'yes', '--cluster-port', String(bus)])));
  context.after(() => Promise.all(nodes.map((node) => node.close())));
  const [first, owner] = nodes;
  await owner.call('CLUSTER', 'ADDSLOTSRANGE', 0, 16_383);
  await first.call('CLUSTER', 'MEET', '127.0.0.1', owner.port, buses[1]);
  for (const node of nodes)
    await eventually('the cluster is up', async () => /cluster_state:ok/.test(String(await node.call('CLUSTER', 'INFO'))));
  const open = (key: string, ports: number[]): Promise<DrivenWriter> =>
    DrivenWriter.open(context, REDIS_SINK, first.target(key, first.port), {}, ports);
  await assert.rejects(open('{plant}:${id}', [first.port]), /not allowed/);
  await assert.rejects(open('plant', [first.port, owner.port]), /hash tag/);
  await (await open('{plant}:${id}', [first.port, owner.port])).write({ id: 1 }, { id: 2 });
  assert.equal(await owner.call('EXISTS', '{plant}:1', '{plant}:2'), 2);
});
