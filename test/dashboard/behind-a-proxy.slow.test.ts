import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { type TestContext, test } from 'node:test';
import { connectClient, urlOf } from '../clients/running-broker.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { intruders } from './read-back.js';
import { show, tour } from './tour.js';

const SETTINGS = ['http.enabled=true', 'runtime.shards=3'];

/** Serves `target` below /mq/, and adds the header that nginx forwards with auth_basic. @returns its own host:port. */
async function startProxy(context: TestContext, target: string): Promise<string> {
  const proxy = createServer(({ url = '', method, headers }, response) => {
    if (!url.startsWith('/mq/')) return void response.writeHead(404).end();
    const forwarded = request(`http://${target}${url.slice('/mq'.length)}`, {
      method,
      agent: false, // Like nginx by default, it opens a connection for each request. A kept one could be closed while it is reused.
      headers: { ...headers, authorization: 'Basic YTpi' },
    });
    forwarded.on('response', (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)));
    forwarded.on('error', () => response.destroy());
    response.on('close', () => forwarded.destroy());
    response.req.pipe(forwarded);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  context.after(() => proxy.close());
  const bound = proxy.address();
  assert.ok(typeof bound === 'object' && bound !== null);
  return `127.0.0.1:${bound.port}`;
}

test('dashboard: it works below a path of a proxy that has a password of its own', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(...SETTINGS);
  const client = await connectClient(context, urlOf(broker));
  await client.publishAsync('..', 'dots', { qos: 1, retain: true });
  const httpAddress = await startProxy(context, broker.httpAddress);
  const dashboardUrl = (): string => `http://${httpAddress}/mq/${new URL(broker.dashboardUrl()).hash}`;
  const { page } = await openDashboard(context, { httpAddress, dashboardUrl });
  const events = page.waitForResponse(/\/mq\/api\/v1\/events/);
  await page.reload();
  assert.equal((await events).status(), 200);

  await page.goto(`http://${httpAddress}/mq/dashboard/#/topics/default/..`);
  await page.getByText('dots', { exact: true }).first().waitFor();

  // A request outside /mq/ would get 404, which fails the test.
  for await (const view of tour(page, { places: [] })) assert.deepEqual(await intruders(page), [], view);
  await show(page, '#/traces');
  await page.getByRole('button', { name: 'New trace' }).click();
  await page.getByLabel('Name').fill('proxied');
  await page.getByLabel('Value').fill('sensor');
  await page.getByRole('button', { name: 'Start' }).click();
  await page.getByRole('link', { name: 'proxied' }).waitFor();
});

test('http: a client identifier of 20,000 bytes fits into a path', async (context) => {
  const token = 'a-token-of-sixteen-characters';
  const broker = await sharedBroker(...SETTINGS, `http.token=${token}`);
  const clientId = 'ä'.repeat(10_000);
  await connectClient(context, urlOf(broker), { clientId });
  const url = `http://${broker.httpAddress}/api/v1/mqtt/clients/${encodeURIComponent(clientId)}`;
  assert.equal((await fetch(url, { headers: { authorization: `Bearer ${token}` } })).status, 200);
});
