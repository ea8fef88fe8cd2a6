import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { AMQP_QUEUE_DECLARE } from '../../src/admin/questions/amqp-queues.js';
import { AMQP_EXCHANGE_DECLARE } from '../../src/admin/questions/amqp-routing.js';
import { CLIENTS, type ConnectedClient } from '../../src/admin/questions/clients.js';
import { CONSUMER_LIST, type ConsumerPage } from '../../src/admin/questions/consumers.js';
import { OVERVIEW } from '../../src/admin/questions/overview.js';
import { STREAM_CREATE } from '../../src/admin/questions/streams.js';
import { TENANT_USAGE_LIST } from '../../src/admin/questions/tenant-usage.js';
import { DELAYED_TOPICS } from '../../src/admin/questions/topics.js';
import { PROTOCOL_NAMES, PROTOCOLS, type ProtocolName } from '../../src/base/protocols.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { WITH_AMQP } from '../protocols/amqp/connections.js';
import { WITH_ROCKETMQ } from '../protocols/rocketmq/listeners.js';
import { startWebhook } from '../runtime/operations/operators/connectors/webhook.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { OperatorTools, settlesAt } from './operator-tools.js';
import { ACKNOWLEDGED, type Clients, PYTHON, WIRES, type Wire } from './real-clients/wires.js';

/* Sends known traffic over every wire format of every protocol, and expects the same numbers from all tools of an operator. */

interface Traffic extends Wire {
  readonly protocol: ProtocolName;
  readonly clients: Clients;
  readonly lag: number;
}

const SETTINGS = ['http.enabled=true', 'http.port=0', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0', ...WITH_AMQP, ...WITH_ROCKETMQ];
const SINK_STREAM = 'by-kafka';
const skip = NO_BROWSER || (PYTHON === '' && 'CONFLUENT_PYTHON does not name a Python with confluent-kafka');

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0);
const open = (page: Page, place: string): Promise<unknown> => page.goto(new URL(`#/${place}`, page.url()).href);
const cellOf = (page: Page, row: string, column: string) => () =>
  page
    .getByRole('row', { name: new RegExp(`^${row}\\b`) })
    .locator(`td[data-label="${column}"]`)
    .first()
    .textContent();

test('every protocol: each one has a real client in this test', () => {
  for (const protocol of PROTOCOL_NAMES) assert.ok(WIRES[protocol]?.length > 0, `add ${protocol} to WIRES`);
});

test('every protocol: the API, the metrics, robust-ctl and the dashboard show the traffic that was sent', { skip }, async (context) => {
  const broker = await BrokerProcess.start(context, ...SETTINGS);
  const tools = new OperatorTools(broker);
  const wires = PROTOCOL_NAMES.flatMap((protocol) => WIRES[protocol].map((wire) => ({ ...wire, protocol })));
  for (const { name, kind } of [...wires, { name: 'locked', kind: '' }]) {
    if (kind !== 'queue') await tools.ask(STREAM_CREATE, { name, partitions: 1 });
    else {
      await tools.ask(AMQP_QUEUE_DECLARE, { name });
      await tools.ask(AMQP_EXCHANGE_DECLARE, { name, type: 'x-delayed-message', arguments: { 'x-delayed-type': 'fanout' } });
    }
  }
  const webhook = await startWebhook(context, '');
  await tools.ctl(`sink create archive --to ${webhook.url} --stream ${SINK_STREAM}`);
  webhook.isBusy = true;
  await tools.ctl('acl add rest allow * --action read-stream,write-stream,describe-stream,create-stream --yes');
  await tools.ctl('acl add queues allow * --action read-queue --yes');
  await tools.ctl('acl add exchanges allow * --action write-exchange --yes');
  await tools.ctl('acl add lock deny locked --action write-stream --order 1 --yes');

  const all = await Promise.all(
    wires.map(async (wire, at): Promise<Traffic> => {
      const clients = await wire.open(context, broker, wire.name);
      const lag = 5 + at;
      await clients.send(ACKNOWLEDGED);
      await clients.consume(ACKNOWLEDGED);
      await clients.send(lag);
      return { ...wire, clients, lag };
    }),
  );
  const link = new URL(JSON.parse((await tools.ctl('dashboard -o json')).stdout).url);
  const { page } = await openDashboard(context, { httpAddress: link.host, dashboardUrl: () => link.href });
  for (const check of [checkTotals, checkLag, checkReaders, checkSearch, checkDrops, checkDelayed, checkRates])
    await check(tools, page, all);
});

async function checkTotals(tools: OperatorTools, page: Page, all: readonly Traffic[]): Promise<void> {
  const totalsOf = (rows: readonly ConnectedClient[]): number[] => [
    sum(rows.map((row) => row.messagesIn)),
    sum(rows.map((row) => row.messagesOut)),
  ];
  for (const protocol of PROTOCOL_NAMES) {
    const own = all.filter((traffic) => traffic.protocol === protocol);
    const expected = [
      sum(own.map(({ lag }) => ACKNOWLEDGED + lag)),
      sum(own.map(({ lag, prefetch }) => ACKNOWLEDGED + Math.min(lag, prefetch))),
    ];
    await settlesAt(async () => totalsOf((await tools.api(CLIENTS, { protocol })).items), expected);
    await settlesAt(() => Promise.all(['received', 'sent'].map((way) => tools.metric(`messages_${way}_total`, { protocol }))), expected);
    const items: ConnectedClient[] = JSON.parse((await tools.ctl(`client list --protocol ${protocol} -o json`)).stdout).items;
    assert.deepEqual(totalsOf(items), expected, protocol);
    await settlesAt(async () => totalsOnPages(page, (await tools.api(CLIENTS, { protocol })).items), expected);
  }
}

/** A RocketMQ connection can get another name with any request, so a listed client may have no figures on its page. */
async function totalsOnPages(page: Page, clients: readonly ConnectedClient[]): Promise<number[]> {
  const totals = [0, 0];
  for (const { clientId, protocol } of clients) {
    await open(page, `clients/default/${encodeURIComponent(clientId)}?protocol=${protocol}`);
    await page.getByRole('heading', { name: clientId }).waitFor();
    await page
      .locator('.badge', { hasText: /connected/i })
      .first()
      .waitFor();
    const text = (await page.locator('.stats').allTextContents()).join();
    for (const [at, [, total]] of [...text.matchAll(/, (\d+) in total/g)].entries()) totals[at] += Number(total);
  }
  return totals;
}

async function checkLag(tools: OperatorTools, page: Page, all: readonly Traffic[]): Promise<void> {
  const sinkLag = ACKNOWLEDGED + sum(all.filter(({ name }) => name === SINK_STREAM).map(({ lag }) => lag));
  const rows = [...all, { name: 'archive', kind: 'sink', protocol: 'connector', lag: sinkLag }];
  const linesOf = (items: typeof rows | ConsumerPage['items']): string[] =>
    items.map((row) => `${row.protocol} ${row.kind} ${row.name} ${row.lag}`).sort();
  await settlesAt(async () => linesOf((await tools.api(CONSUMER_LIST)).items), linesOf(rows));
  assert.deepEqual(linesOf(JSON.parse((await tools.ctl('consumer list -o json')).stdout).items), linesOf(rows));
  const { totalLag } = await tools.api(CONSUMER_LIST);
  assert.equal(totalLag, sum(rows.map(({ lag }) => lag)));
  await settlesAt(() => tools.metric('lag_messages'), totalLag);
  await open(page, 'consumers');
  for (const { name, kind, protocol, lag } of rows) {
    await settlesAt(() => tools.metric('consumer_lag_messages', { protocol, kind, consumer: name }), lag);
    await settlesAt(async () => [name, (await tools.metric('consumer_lag_seconds', { consumer: name })) > 0], [name, true]);
    await settlesAt(cellOf(page, name, 'Lag'), String(lag));
  }
  await open(page, 'overview');
  await page.locator('.stats > div', { hasText: `Consumer lag${totalLag}unread` }).waitFor();
}

async function checkReaders(tools: OperatorTools, page: Page, all: readonly Traffic[]): Promise<void> {
  for (const { name: stream } of all.filter(({ kind }) => kind !== 'queue')) {
    const expected = stream === SINK_STREAM ? ['archive', stream] : [stream];
    await settlesAt(async () => (await tools.api(CONSUMER_LIST, { stream, sort: 'name' })).items.map(({ name }) => name), expected);
  }
  await open(page, `streams/default/${SINK_STREAM}`);
  await page.locator('.stats > div', { hasText: '2 readers' }).waitFor();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await page
    .getByRole('dialog')
    .filter({ hasText: /Sink archive, lag \d+Consumer group by-kafka, lag \d+/ })
    .waitFor();
  await page.keyboard.press('Escape');
}

async function checkSearch(_tools: OperatorTools, page: Page, all: readonly Traffic[]): Promise<void> {
  const titles: Record<string, string[]> = {
    session: ['Client'],
    'consumer-group': ['Group'],
    queue: ['Queue', 'Exchange'],
    sink: ['Sink'],
  };
  for (const { name, kind } of [...all, { name: 'archive', kind: 'sink' }]) {
    await page.getByRole('combobox', { name: 'Search' }).fill(name.slice(1));
    for (const title of titles[kind])
      await page
        .getByRole('option')
        .filter({ hasText: `${title}${name}` })
        .waitFor();
  }
  await page.keyboard.press('Escape');
}

async function checkDrops(tools: OperatorTools, page: Page, all: readonly Traffic[]): Promise<void> {
  assert.equal(await tools.metric('messages_dropped_total'), 0);
  const expected: Record<string, number> = {};
  for (const { name, protocol, clients, dropReason: reason, attempts = 1 } of all) {
    expected[reason] = (expected[reason] ?? 0) + attempts;
    const read = (): Promise<number> => tools.metric('messages_dropped_total', { protocol, reason });
    const before = await read();
    await clients.lose();
    await settlesAt(async () => [name, await read()], [name, before + attempts]);
  }
  const dropsOf = (answer: unknown): object =>
    Object.fromEntries(OVERVIEW.answers.parse(answer).dropReasons.map(({ reason, total }) => [reason, total]));
  await settlesAt(async () => dropsOf(await tools.api(OVERVIEW)), expected);
  assert.deepEqual(dropsOf(JSON.parse((await tools.ctl('overview -o json')).stdout)), expected);
  await open(page, 'overview');
  for (const [reason, total] of Object.entries(expected))
    await page
      .getByRole('row', { name: reason })
      .getByRole('cell', { name: String(total), exact: true })
      .waitFor();
}

async function checkDelayed(tools: OperatorTools, page: Page, all: readonly Traffic[]): Promise<void> {
  const delaying = all.filter(({ clients }) => clients.delay !== null);
  for (const { clients } of [...delaying, ...delaying]) await clients.delay?.();
  await settlesAt(
    async () => (await tools.api(DELAYED_TOPICS)).items.map((row) => `${row.protocol} ${row.destination} ${row.messages}`).sort(),
    delaying.map(({ protocol, name }) => `${protocol} ${name} 2`).sort(),
  );
  await settlesAt(async () => (await tools.ctl('topic delayed list')).stdout.match(/^by-\w+ +\w+ +2 /gm)?.length, delaying.length);
  await open(page, 'topics?tab=delayed');
  for (const { name, protocol } of delaying) await page.getByRole('row', { name: `${name} ${PROTOCOLS[protocol].title} 2` }).waitFor();
}

/** A rate depends on the speed of the machine, so traffic goes on until each tool has shown one. */
async function checkRates(tools: OperatorTools, page: Page, all: readonly Traffic[]): Promise<void> {
  const whileSending = (read: () => Promise<readonly string[]>, expected: readonly string[]): Promise<void> =>
    settlesAt(() => Promise.all(all.map(({ clients }) => clients.send(1))).then(read), expected);
  await whileSending(
    async () => (await tools.api(OVERVIEW)).protocols.filter((row) => row.messagesIn > 0).map((row) => row.protocol),
    PROTOCOL_NAMES,
  );
  await whileSending(async () => {
    const [{ items }, tenants] = await Promise.all([tools.api(CLIENTS), tools.api(TENANT_USAGE_LIST)]);
    const busy = items.filter(({ messagesInRate }) => messagesInRate > 0);
    const share = tenants.items[0].usage.messagesPerSecond / sum(busy.map(({ messagesInRate }) => messagesInRate));
    return Math.abs(share - 1) < 0.05 ? busy.map(({ protocol }) => protocol).sort() : [`the tenant has ${share} of its clients' rate`];
  }, all.map(({ protocol }) => protocol).sort());
  await open(page, 'clients');
  const busy = page.getByRole('row').filter({ has: page.locator('td[data-label="Messages in"]', { hasText: /[1-9]/ }) });
  await whileSending(
    async () => (await busy.locator('td[data-label="Protocol"]').allTextContents()).sort(),
    all.map(({ protocol }) => PROTOCOLS[protocol].title).sort(),
  );
}
