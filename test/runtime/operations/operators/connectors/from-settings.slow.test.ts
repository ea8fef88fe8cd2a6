import assert from 'node:assert/strict';
import { test } from 'node:test';
import { read, run, said } from '../../../../clients/run-ctl.js';
import { ClusterNode, DEADLINE_MS } from '../../../../harness/cluster-node.js';
import { eventually } from '../../../../resilience/deadline.js';
import { ManagedBroker } from './managed-broker.js';
import { Receiver } from './receiver.js';

const OPTIONS = { timeout: 3 * DEADLINE_MS };

function settingsOf({ host }: Receiver, sql = 'SELECT payload.n AS n FROM "a"'): string {
  return `[[connectors.secrets]]\nname = "key"\nvalue_file = "key.txt"
    [[connectors.rules]]\nname = "numbers"\nsql = '${sql}'
    [[connectors.sinks]]\nname = "hook"\nurl = "http://ann:\${PASSWORD}@${host}"\nrule = "numbers"\nfrom = "1h"
    options = { batch_rows = 10 }\nsecrets = { "header.X-Key" = "key" }
    [[connectors.sinks]]\nname = "later"\ntenant = "acme"\nurl = "topic:copy/\${topic}"\nfilters = ["a"]`;
}

test('connectors in settings: they follow the file over reloads and restarts, and keep their position', OPTIONS, async (context) => {
  const [first, second] = [await Receiver.start(context), await Receiver.start(context)];
  const broker = new ManagedBroker({ PASSWORD: 'a/password' });
  context.after(() => broker.dispose());
  broker.file('key.txt', 'first key\n');
  broker.file('server.toml', settingsOf(first));
  await broker.process.start();
  await broker.ctl('mqtt publish a {"n":1}');
  await broker.untilSink('hook', ({ counts }) => counts.rows === 1);
  assert.equal(first.last.headers.authorization, `Basic ${btoa('ann:a/password')}`);
  for (const line of ['sink delete hook --yes', 'sink update hook --filter b', 'rule delete numbers --yes', 'secret delete key --yes'])
    await broker.refuses(/defined in the settings file/, line);
  await broker.ctl('tenant set acme');
  await eventually('the sink of the new tenant exists', async () => /later/.test(await broker.ctl('sink list')));

  await assert.rejects(broker.reload(settingsOf(second, 'SELECT FROM')), /RMQ-1002.*rule "numbers": line 1/);
  await broker.ctl('sink pause hook');
  const before = await broker.read('sink show hook');
  broker.file('server.toml', settingsOf(first));
  await broker.process.stop();
  await broker.process.start();
  const after = await broker.read('sink show hook');
  for (const field of ['id', 'url', 'fromMs', 'secrets', 'state']) assert.deepEqual(after[field], before[field], field);

  await broker.ctl('mqtt publish a {"n":2}');
  await broker.reload('');
  await broker.untilSink('later --tenant acme', ({ state, origin }) => state === 'paused' && origin === 'command');
  broker.file('key.txt', 'second key\n');
  await broker.reload(settingsOf(second));
  assert.deepEqual([await second.until(1), first.rows, second.last.headers['x-key']], [[{ n: 2 }], [{ n: 1 }], 'second key']);
});

test(
  'connectors in settings: nodes with the same sink form a cluster that runs it once, and each node reports it',
  OPTIONS,
  async (context) => {
    const receiver = await Receiver.start(context);
    const sinks = [{ name: 'hook', url: `http://ann:a-password@${receiver.host}`, filters: ['a'] }];
    // Two shards: several nodes run on one machine.
    const start = (name: string) => ClusterNode.startAlone(context, name, 'runtime.shards=2', `connectors.sinks=${JSON.stringify(sinks)}`);
    const [first, second, meta] = await Promise.all([start('n1'), start('n2'), ClusterNode.startAlone(context, 'n3', 'roles=meta')]);
    await second.join(first);
    await meta.join(first);
    await (await second.connect()).publishAsync('a', '{}', { qos: 1 });
    for (const node of [first, second])
      await eventually(
        'the node reports the row',
        async () => /hook .* running +0 .* 1 /.test((await run(node, 'sink', 'list')).out),
        DEADLINE_MS,
      );
    assert.match((await read(second, 'sink', 'show', 'hook')).node, /^n[12]$/);
    assert.equal(receiver.rows.length, 1);
    assert.doesNotMatch(JSON.stringify(await first.status()) + first.output, /a-password/);

    assert.match((await run(meta, 'sink', 'list')).err, /only the role meta/);
    assert.equal((await read(meta, 'secret', 'list')).items.length, 1);
    await said(second, 'sink', 'pause', 'hook');
    await eventually('the sink is paused', async () => /paused/.test((await run(first, 'sink', 'list')).out));
  },
);
