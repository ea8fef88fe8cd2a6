import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { CLIENT_EXPLAIN } from '../../../../../src/admin/questions/mqtt-explain.js';
import { SESSION_SHOW } from '../../../../../src/admin/questions/mqtt-sessions.js';
import { connectClient } from '../../../../clients/running-broker.js';
import { OperatorTools, settlesAt } from '../../../../dashboard/operator-tools.js';
import { BrokerProcess } from '../../../../harness/broker-process.js';
import { pass } from '../../../../resilience/deadline.js';

const broker = new BrokerProcess({
  settings: ['http.enabled=true', 'http.port=0', 'runtime.shards=3', 'mqtt.shared_groups=[{"group":"capped","queue_messages_max":10}]'],
});
const PERSISTENT = { protocolVersion: 5, clean: false, properties: { sessionExpiryInterval: 3600 } } as const;
let tools: OperatorTools;
let url: string;

before(async () => {
  await broker.start();
  tools = new OperatorTools(broker);
  url = `mqtt://127.0.0.1:${broker.portOf('mqtt.tcp')}`;
});
after(() => broker.dispose());

async function sharedDropsOf(clientId: string): Promise<string[]> {
  const { session } = await tools.ask(SESSION_SHOW, { clientId });
  return (session.sharedDrops ?? []).map(({ filter, reason, count }) => `${filter} ${reason} ${count}`);
}

test('shared drops: session show and explain name what a full queue has dropped, for its members alone', async (context) => {
  for (const [clientId, group] of Object.entries({ worker: 'capped', auditor: 'roomy' })) {
    const member = await connectClient(context, url, { ...PERSISTENT, clientId });
    await member.subscribeAsync(`$share/${group}/jobs/print`, { qos: 1 });
    await member.endAsync();
  }
  const publisher = await connectClient(context, url);
  await Promise.all(Array.from({ length: 40 }, () => publisher.publishAsync('jobs/print', 'page', { qos: 1 })));

  await settlesAt(() => sharedDropsOf('worker'), ['$share/capped/jobs/print queue-full 30']);
  assert.deepEqual(await sharedDropsOf('auditor'), []);
  assert.match((await tools.ctl('session show worker')).stdout, /^\$share\/capped\/jobs\/print +queue-full +30 /m);
  const explain = async (clientId: string, topic: string) => (await tools.ask(CLIENT_EXPLAIN, { clientId, topic })).sentences.join('\n');
  assert.match(
    await explain('worker', 'jobs/print'),
    /The shared subscription "\$share\/capped\/jobs\/print" lost 30 messages, .* was full.* See mqtt\.shared_groups/,
  );
  assert.doesNotMatch((await explain('worker', 'jobs/scan')) + (await explain('auditor', 'jobs/print')), /lost \d/);
});

test('shared drops: the expired messages of all shards are summed, and agree with the metrics', async (context) => {
  const member = await connectClient(context, url, { ...PERSISTENT, clientId: 'valve' });
  await member.subscribeAsync('$share/valves/commands/#', { qos: 1 });
  await member.endAsync();
  const publisher = await connectClient(context, url, { protocolVersion: 5 });
  const briefly = { qos: 1, properties: { messageExpiryInterval: 1 } } as const;
  await Promise.all(Array.from({ length: 60 }, (_, at) => publisher.publishAsync(`commands/${at}`, 'open', briefly)));
  await pass(2100);
  await connectClient(context, url, { ...PERSISTENT, clientId: 'valve' });

  await settlesAt(() => sharedDropsOf('valve'), ['$share/valves/commands/# expired 60']);
  await settlesAt(() => tools.metric('messages_dropped_total', { reason: 'expired' }), 60);
});
