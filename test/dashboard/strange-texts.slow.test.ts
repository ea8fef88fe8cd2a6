import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import { type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { SeededRandom } from '../../src/base/random.js';
import { isGroupId } from '../../src/broker/topics/groups/group-offsets.js';
import type { RunningNode } from '../../src/launcher/ports.js';
import { connectClient, urlOf } from '../clients/running-broker.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { connectOf } from '../clients/text-fields.js';
import { countOf } from '../durability/run-options.js';
import { Peer } from '../protocols/mqtt/conformance/peer.js';
import { eventually } from '../resilience/deadline.js';
import { listenerOf } from '../runtime/listener-rig.js';
import { commitOffsets } from '../runtime/operations/operators/answers/consumer-rig.js';
import { TEST_SEED } from '../seed.js';
import { dialKafka, leaveTransactionOpen, produce } from './demo-kafka.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { intruders, readBack } from './read-back.js';
import { type Strange, strangeTexts, wellFormed } from './strange-texts.js';
import { show } from './tour.js';

/* Texts of strangers on the pages: each is there, as text, and nothing comes of it. `open-page.ts` fails the test by any error and any request to elsewhere. */

/** The number of texts, in whole batches. */
const TEXTS = countOf('STRANGE_TEXTS', 400);
const BATCH = 400;
/** As many as one page of records holds. */
const KAFKA_TEXTS = 50;
/** With the publisher, and some of the batch before. */
const ROWS = 500;
/** Of each batch so many have their own pages opened. */
const OPENED = 8;
/** A server takes no longer ones: names beyond are seen in lists alone. */
const URL_LENGTH_MAX = 8000;

/** Lists have whole batches on one page. */
async function withLongPages(page: Page): Promise<void> {
  await page.route(/\/api\/v1\/.*[?&]limit=50(&|$)/, (route) =>
    route.continue({ url: route.request().url().replace('limit=50', `limit=${ROWS}`) }),
  );
}

/** Waits until all are there, as they are. */
async function checkAll(page: Page, selector: string, wanted: readonly string[], where: string): Promise<void> {
  let missing: readonly string[] = [];
  const areThere = async (): Promise<boolean> => {
    const shown = new Set(await readBack(page, selector));
    missing = wanted.filter((text) => !shown.has(wellFormed(text)));
    return missing.length === 0;
  };
  await eventually(`all ${where} are shown`, areThere).catch(() => {}); // Which are missing says more.
  assert.deepEqual(missing.slice(0, 3), [], `${where}: ${missing.length} are not shown as they are, with TEST_SEED=${TEST_SEED}`);
  assert.deepEqual(await intruders(page), []);
}

async function open(page: Page, place: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(place)}`);
}

async function connectAll(context: TestContext, broker: RunningNode, texts: readonly Strange[]): Promise<() => void> {
  const port = Number(new URL(urlOf(broker)).port);
  const peers = await Promise.all(
    texts.map(async ({ name }) => {
      const peer = await Peer.dial(port, 5);
      peer.send(connectOf('default', { id: name }));
      assert.equal((await peer.hear('connack')).reasonCode, 0, JSON.stringify(name.slice(0, 100)));
      return peer;
    }),
  );
  const drop = (): void => {
    for (const peer of peers) peer.drop();
  };
  context.after(drop);
  return drop;
}

test(`dashboard: ${TEXTS} strange texts are shown as text, and nothing comes of them`, { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker('http.enabled=true', 'node.id=64');
  const publisher = await connectClient(context, urlOf(broker), { clientId: 'publisher' });
  const { page } = await openDashboard(context, broker);
  await withLongPages(page);
  const all = strangeTexts(TEXTS, new SeededRandom(TEST_SEED));
  for (let from = 0; from < TEXTS; from += BATCH) {
    const texts = all.slice(from, from + BATCH);
    const drop = await connectAll(context, broker, texts);
    const names = (length: number): string[] => texts.map(({ name }) => name.slice(0, length));
    await open(page, '#/clients');
    await checkAll(page, 'tbody th .foreign', names(60), 'client identifiers');
    drop();

    await Promise.all(texts.map(({ name, payload }) => publisher.publishAsync(name, payload, { qos: 1 })));
    await open(page, '#/streams/default/mqtt');
    await checkAll(page, 'tbody .id > .foreign', names(300), 'topics');
    const written = texts.flatMap(({ payload }) => (isUtf8(payload) ? [payload.toString()] : []));
    const beginnings = written.map((text) => text.slice(0, 140));
    await checkAll(page, 'summary > .foreign', beginnings, 'payloads');
    await page.evaluate('for (const details of document.querySelectorAll("details.payload")) details.open = true');
    await checkAll(page, 'pre > .foreign', written.map(shownWhole), 'whole payloads');

    await open(page, '#/topics?match=*');
    await page.getByRole('group', { name: 'Topic tree' }).getByRole('row').nth(BATCH).waitFor();
    assert.deepEqual(await intruders(page), []);

    const short = texts.filter(({ name }) => encodeURIComponent(name).length < URL_LENGTH_MAX);
    for (const { name } of short.slice(0, OPENED))
      for (const kind of ['clients', 'topics']) {
        await open(page, `#/${kind}/default/${encodeURIComponent(name)}`);
        await page.getByRole('heading', { level: 2 }).first().waitFor();
        assert.deepEqual(await intruders(page), []);
      }
  }
});

test('dashboard: strange names of users, and comments on them, are shown as text', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker('http.enabled=true', 'node.id=64');
  const { page } = await openDashboard(context, broker);
  await withLongPages(page);
  const users = strangeTexts(TEXTS, new SeededRandom(TEST_SEED)).map(({ name, payload }) => ({
    name: wellFormed(name.slice(-200)),
    comment: wellFormed(payload.toString().slice(-200)),
  }));
  const put = (user: object): Promise<object> => broker.query({ verb: 'ask', question: 'mqtt-user-put', ask: { ...user, password: '' } });
  for (let from = 0; from < TEXTS; from += BATCH) await Promise.all(users.slice(from, from + BATCH).map(put));
  await open(page, '#/users');
  const shown: string[] = [];
  let rows: readonly string[] = [];
  while (shown.length < TEXTS * 2) {
    await eventually('another page is there', async () => {
      const [before] = rows;
      rows = await readBack(page, 'tbody .foreign');
      return rows.length > 0 && rows[0] !== before;
    });
    shown.push(...rows);
    assert.deepEqual(await intruders(page), []);
    if (shown.length < TEXTS * 2) await page.getByRole('button', { name: 'Next page' }).press('Enter');
  }
  const there = new Set(shown);
  const missing = users.filter(
    ({ name, comment }) => !there.has(wellFormed(name.slice(0, 60))) || !there.has(wellFormed(comment.slice(0, 80))),
  );
  assert.deepEqual(missing, [], `with TEST_SEED=${TEST_SEED}`);
  await open(page, '#/audit');
  await page.getByRole('row', { name: 'Save user' }).first().waitFor();
  assert.deepEqual(await intruders(page), []);
  for (const { name } of users.slice(0, OPENED * 5)) {
    await open(page, `#/users/default/${encodeURIComponent(name)}`);
    await page.locator('.title').getByText('No password').waitFor();
    assert.deepEqual(await intruders(page), []);
  }
});

test('dashboard: strange Kafka client IDs, groups, transactional IDs and keys are shown as text', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker('http.enabled=true', 'node.id=65', 'kafka.tcp.enabled=true');
  await broker.query({ verb: 'ask', question: 'stream-create', ask: { name: 'strange', partitions: 1 } });
  const drawn = strangeTexts(KAFKA_TEXTS - 1, new SeededRandom(TEST_SEED)).map(({ name }) => name);
  // The last name has three bytes for each character, so it has to be shortened with every seed.
  const names = [...drawn, '語'.repeat(200)].map(groupIdOf);
  const { port } = listenerOf(broker, 'kafka.tcp');
  const clients = names.map((name) => dialKafka(port, name));
  context.after(() => {
    for (const client of clients) client.close();
  });
  await Promise.all(names.map((name, at) => produce(clients[at], 'strange', 0, [{ key: name, value: name }])));
  await Promise.all(names.map((name, at) => commitOffsets(clients[at], name, 'strange', [0])));
  await Promise.all(names.map((name, at) => leaveTransactionOpen(clients[at], name, 'strange', [{ key: 'k', value: 'v' }])));
  const { page } = await openDashboard(context, broker);
  await withLongPages(page);
  const cut = (length: number): string[] => names.map((name) => name.slice(0, length));
  for (const [list, length] of Object.entries({ clients: 60, consumers: 80, transactions: 80 })) {
    await show(page, `#/${list}`);
    await checkAll(page, 'tbody th .foreign', cut(length), list);
  }
  await show(page, '#/streams/default/strange');
  await checkAll(page, 'tbody .id > .foreign', names, 'keys');
  const own = names
    .slice(0, OPENED)
    .flatMap((name) => ['clients', 'consumers'].map((kind) => `#/${kind}/default/${encodeURIComponent(name)}`));
  for (const place of ['#/overview', '#/streams', '#/streams/default/strange?tab=consumers', '#/topics/default/strange', ...own]) {
    await show(page, place);
    assert.deepEqual(await intruders(page), [], place);
  }
});

/** Keeps the end of the name, because the number there makes it unique. */
function groupIdOf(name: string): string {
  const characters = [...wellFormed(name.slice(-200))];
  while (characters.length > 0 && !isGroupId(characters.join(''))) characters.shift();
  return characters.join('');
}

/** Objects and arrays have lines of their own; of long ones the beginning is shown. */
function shownWhole(text: string): string {
  let shown = text;
  if (/^\s*[[{]/.test(text))
    try {
      shown = JSON.stringify(JSON.parse(text), null, 2);
    } catch {
      shown = text; // It only begins like that.
    }
  return shown.slice(0, 20_000);
}
