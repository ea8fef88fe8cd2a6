import { test } from 'node:test';
import { sharedBroker } from '../clients/shared-broker.js';
import { eventually } from '../resilience/deadline.js';
import { NO_BROWSER, openDashboard } from './open-page.js';

const SETTINGS = ['http.enabled=true', 'runtime.shards=3'];

test('dashboard: the overview shrinks with the window', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(...SETTINGS), { viewport: { width: 1440, height: 900 } });
  await page.locator('.chart canvas').waitFor();
  await page.setViewportSize({ width: 800, height: 900 });
  await eventually('the page fits', async () => (await page.evaluate('document.documentElement.scrollWidth <= 800')) === true);
});

test('dashboard: the overview marks a backlog that was not counted to its end', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(...SETTINGS));
  const row = { key: 'k', tenant: 'default', clientId: 'away', behindMs: 5000, waiting: 7848, waitsMore: true };
  await page.route(/\/mqtt\/sessions\?/, (route) => route.fulfill({ json: { items: [row], next: null, silent: [] } }));
  await page.reload();
  await page.getByRole('group', { name: 'Who is behind?' }).getByText('more than 7,848').waitFor();
});
