import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EVENTS_READ } from '../../../../src/admin/questions/events.js';
import { TRACE_DELETE, TRACE_LIST, TRACE_READ, TRACE_START, TRACE_STOP } from '../../../../src/admin/questions/mqtt-traces.js';
import type { EventPart } from '../../../../src/broker/topics/observe/live-events.js';
import { eventually } from '../../../resilience/deadline.js';
import { type FakeMember, fakeMembers } from '../../fake-member.js';

const TRACE = { name: 'why', kind: 'client', value: 'sensor-*' };
const NOTHING: EventPart = { clients: [], messages: [], skippedClients: [], skippedMessages: [] };

const tracedBy = (member: FakeMember): string[] => member.lastOrder('traces')?.specs.map(({ name }) => name) ?? [];
const textOn = async (member: FakeMember): Promise<string> => atob((await member.ask(TRACE_READ, { name: 'why' })).base64);

function connect({ watch }: FakeMember, clientId: string, tenant: string = 'default'): void {
  watch.events.onShard({ ...NOTHING, clients: [{ what: 'connected', clientId, tenant, address: '', reason: '', atMs: 1 }] });
}

test('cluster traces: a trace has the packets of all nodes, and any node reads, stops and deletes it', async (context) => {
  const { members, pass } = await fakeMembers(context);
  const [first, second, third] = members;
  await first.ask(TRACE_START, TRACE);
  assert.deepEqual(members.map(tracedBy), [['why'], ['1/why'], ['1/why']]);
  await assert.rejects(third.ask(TRACE_START, TRACE), /RMQ-1031 .*already exists on node n1/);
  first.watch.onTraced([{ name: 'why', text: 'from n1\n', lost: 0 }]);
  second.watch.onTraced([{ name: '1/why', text: 'from n2\n', lost: 2 }]);
  await assert.rejects(
    third.ask(TRACE_DELETE, { name: 'why' }),
    /^BrokerError: RMQ-1031 [a-z ]+\(the trace "why" is running; stop it first\)$/,
  );
  await third.ask(TRACE_STOP, { name: 'why' });
  assert.match(await textOn(second), /\nfrom n1\nfrom n2\n# .* it was stopped, 2 packets were not recorded\n$/);
  assert.deepEqual(
    (await third.ask(TRACE_LIST)).items.map(({ name, node }) => [name, node]),
    [['why', 'n1']],
  );
  pass(1);
  await eventually('the other nodes stop tracing', () => members.flatMap(tracedBy).length === 0);
  await third.ask(TRACE_DELETE, { name: 'why' });
  await assert.rejects(textOn(second), /RMQ-1023/);
});

test('cluster traces: the file says once that a node does not answer, and the node joins in when it is back', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.down.add(3);
  assert.match((await members[0].ask(TRACE_START, TRACE)).text, /; node n3 does not answer$/);
  await members[0].answers.ordersDone();
  assert.equal((await textOn(members[0])).match(/node n3 does not answer/g)?.length, 1);
  views.down.clear();
  await members[0].answers.ordersDone();
  assert.deepEqual(tracedBy(members[2]), ['1/why']);
});

test('cluster traces: the other nodes keep a limited amount, and stop when the node of the trace is gone', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  const [first, second] = members;
  await first.ask(TRACE_START, TRACE);
  const line = `${'x'.repeat(400_000)}\n`;
  for (let count = 0; count < 5; count += 1) second.watch.onTraced([{ name: '1/why', text: line, lost: 0 }]);
  await first.answers.ordersDone();
  assert.equal((await first.ask(TRACE_LIST)).items[0].lost, 3);
  views.down.add(1);
  pass(11);
  assert.deepEqual(tracedBy(second), []);
  await assert.rejects(textOn(second), /RMQ-1024 .*node n1 does not answer; no other node has the trace "why"/);
});

test('cluster events: listeners on two nodes each hear the events of every node once, within their tenant', async (context) => {
  const { members } = await fakeMembers(context);
  const ask = { topics: 'clients', tenant: 'default' };
  const listeners = [members[0], members[1]];
  const starts = await Promise.all(listeners.map((member) => member.ask(EVENTS_READ, ask)));
  assert.equal(members[2].lastOrder('listen')?.wants.clients, true);
  for (const [at, member] of members.entries()) connect(member, `c${at + 1}`);
  connect(members[2], 'hidden', 'plant');
  for (const member of [...listeners, ...listeners]) await member.answers.ordersDone();
  for (const [at, member] of listeners.entries()) {
    const { items } = await member.ask(EVENTS_READ, { ...ask, after: starts[at].after });
    const heard = items.map(({ data }) => /"node":"(\w+)".*"clientId":"(\w+)"/.exec(JSON.stringify(data))?.slice(1).join(' '));
    assert.deepEqual(heard.sort(), ['n1 c1', 'n2 c2', 'n3 c3']);
  }
});

test('cluster events: a filter gets the messages of another node, and not those of a filter of that node', async (context) => {
  const { members, pass } = await fakeMembers(context);
  const [first, second] = members;
  await second.ask(EVENTS_READ, { filter: 'own/#' });
  const { after } = await first.ask(EVENTS_READ, { filter: 'doors/#' });
  for (const { number, filter } of second.lastOrder('listen')?.wants.taps ?? []) {
    const topic = filter.replace('#', '7');
    const message = { taps: [number], topic, clientId: 'c', qos: 0, retain: false, payload: Buffer.from('x'), bytes: 1, atMs: 1 } as const;
    second.watch.events.onShard({ ...NOTHING, messages: [message] });
  }
  pass(1);
  const read = async (): Promise<string> => JSON.stringify((await first.ask(EVENTS_READ, { filter: 'doors/#', after })).items);
  await eventually('the tick has fetched the message', async () => (await read()) !== '[]');
  assert.deepEqual((await read()).match(/"node":"\w+","topic":"[^"]+"/g), ['"node":"n2","topic":"doors/7"']);
});

test('cluster events: nodes exchange only their charts while there is no trace and no listener', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  const requests: unknown[] = [];
  for (const node of views.servers.keys()) views.servers.set(node, async (request) => requests.push(request));
  pass(5);
  await members[0].answers.ordersDone();
  assert.equal(views.nodeCalls, 6);
  await eventually('the requests have arrived', () => requests.length === 6);
  assert.deepEqual(requests, Array(6).fill({ kind: 'ask', question: 'rates', ask: { seconds: 30, step: 1 } }));
});

test('cluster events: an event of another node that is not one line of JSON is not passed on', async (context) => {
  const { views, members } = await fakeMembers(context);
  const { after } = await members[0].ask(EVENTS_READ, { topics: 'clients' });
  for (const data of ['{"a":\n1}', '{cut', '{"a":1}']) {
    const channels = [{ after: 'x-1', events: [{ name: 'client', tenant: null, data }] }];
    views.servers.set(2, () => Promise.resolve({ body: { traces: [], channels } }));
    await members[0].answers.ordersDone();
  }
  assert.deepEqual((await members[0].ask(EVENTS_READ, { topics: 'clients', after })).items, [{ event: 'client', data: { a: 1 } }]);
});
