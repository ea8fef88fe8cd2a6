import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CONSUMER_LIST } from '../../../../../src/admin/questions/consumers.js';
import { read, said } from '../../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../../harness/broker-process.js';
import { eventually } from '../../../../resilience/deadline.js';
import { startWebhook } from './webhook.js';

test('a running sink is seen by explain, the list of consumers, metrics and alarms', async (context) => {
  const node = await BrokerProcess.start(
    context,
    'http.port=0',
    'http.enabled=true',
    'alarms.hold=0s',
    'alarms.connector_unavailable_for=0s',
  );
  const { origin } = new URL(node.log.find(({ url }) => url?.startsWith('http:'))?.url ?? '');
  const webhook = await startWebhook(context, 'no such device');
  const publish = (topic: string, heat: number): Promise<string> => said(node, 'follow', topic, JSON.stringify({ heat }));
  const serves = (...series: string[]): Promise<void> =>
    eventually(series.join(), async () => {
      const lines = (await (await fetch(`${origin}/metrics`)).text()).split('\n');
      return series.every((line) => lines.includes(`robustmq_${line.replace('{}', '{tenant="default",connector="hook",kind="sink"}')}`));
    });
  const verdictAt = async (offset: number): Promise<string> =>
    (await read(node, 'explain', '--stream=plant', '--partition=0', `--offset=${offset}`)).sinks[0].verdict;

  await said(node, 'stream', 'create', 'plant', '--partitions=1', '--filters=plant/#');
  await publish('plant/early', 40);
  await said(node, 'rule', 'create', 'hot', '--sql', 'SELECT topic FROM "plant/+" WHERE payload.heat > 30');
  await said(node, 'sink', 'create', 'hook', '--to', webhook.url, '--rule=hot');
  await publish('plant/cold', 10);
  await publish('plant/too/deep', 40);
  await publish('plant/wrong', 40);
  await publish('plant/good', 40);
  await serves('connector_rows_total{} 1', 'connector_dead_letters_waiting{} 1', 'alarms_active{alarm="connector-dead-letters"} 1');
  webhook.isBusy = true;
  await publish('plant/late', 40);
  await serves('connector_lag_records{} 1', 'alarms_active{alarm="connector-unavailable"} 1');

  const verdicts = await Promise.all([0, 1, 2, 3, 4, 5].map(verdictAt));
  assert.deepEqual(verdicts, ['before-start', 'not-selected', 'not-read', 'dead-letter', 'written', 'waiting']);
  assert.deepEqual(
    webhook.taken.flatMap(({ body }) => JSON.parse(body)),
    [{ topic: 'plant/good' }],
  );
  assert.match(await said(node, 'explain', '--topic', 'plant/wrong'), /offset 3.*hook: dead-letter.*no such device/s);
  assert.match(await said(node, 'explain', '--stream', 'plant', '--partition', '0', '--offset', '5'), /hook: waiting.*unavailable.*503/s);
  await assert.rejects(verdictAt(6), /no committed record/);
  await assert.rejects(said(node, 'explain', '--stream=plant'), /a record is named by --stream, --partition and --offset/);
  await assert.rejects(said(node, 'explain', '--tenant=acme', '--topic=plant/wrong'), /RMQ-1023/);

  const consumers = async (ask: object): Promise<string> =>
    CONSUMER_LIST.answers
      .parse(await read(node, 'ask', 'consumer-list', JSON.stringify(ask)))
      .items.map(({ kind, name, state, lag }) => `${kind} ${name} ${state} ${lag}`)
      .join();
  for (const ask of [{}, { kind: 'sink', stream: 'plant' }, { match: 'h*', sort: 'lagMs' }])
    assert.equal(await consumers(ask), 'sink hook Unavailable 1');
  for (const ask of [{ kind: 'session' }, { tenant: 'acme' }, { match: 'x*' }]) assert.equal(await consumers(ask), '');

  webhook.isBusy = false;
  await said(node, 'sink', 'discard', 'hook', '--yes');
  await serves(
    'connector_rows_total{} 2',
    'connector_lag_records{} 0',
    'alarms_active{alarm="connector-dead-letters"} 0',
    'alarms_active{alarm="connector-unavailable"} 0',
  );
  assert.deepEqual(await Promise.all([3, 4, 5].map(verdictAt)), ['unknown', 'written', 'written']);

  await said(node, 'rule', 'update', 'hot', '--sql', 'SELECT topic FROM "plant/+"');
  assert.equal(await verdictAt(1), 'unknown', 'the new rule selects it, but the old one did not');
  await publish('plant/cold', 10);
  await eventually('a later record is written', async () => (await verdictAt(6)) === 'written');
  assert.equal(await verdictAt(1), 'unknown');
});
