import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { amqpBroker } from '../protocols/amqp/broker.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { Visitor } from './visitor.js';

/** `requestClose()` does what the Escape key does. */
const WAYS_TO_CLOSE = {
  Cancel: `[...first.querySelectorAll('button')].find((button) => button.textContent === 'Cancel').click()`,
  Escape: 'first.requestClose()',
};

async function openNewQueue(context: TestContext): Promise<Visitor> {
  const { node } = await amqpBroker('node.id=dialogs', 'http.enabled=true');
  const visitor = new Visitor((await openDashboard(context, node)).page);
  await visitor.open('Queues');
  await visitor.press('New queue');
  await visitor.page.getByRole('dialog').waitFor();
  return visitor;
}

test('dashboard: a closed dialog leaves the page at once, and opens again within the same frame', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openNewQueue(context);
  for (const [way, closing] of Object.entries(WAYS_TO_CLOSE)) {
    // This runs in the page, so that the second click comes before the `close` event.
    const seen = await page.evaluate(`(async () => {
      const first = document.querySelector('dialog');
      const opener = first.parentElement.querySelector('button');
      const closeEvent = new Promise((resolve) => first.addEventListener('close', resolve));
      ${closing};
      await Promise.resolve();
      const isRemoved = !first.isConnected;
      const isFocusBack = document.activeElement === opener;
      opener.click();
      await closeEvent;
      await new Promise(requestAnimationFrame);
      return { isRemoved, isFocusBack, isOpenAgain: document.querySelector('dialog[open]') !== null };
    })()`);
    assert.deepEqual(seen, { isRemoved: true, isFocusBack: true, isOpenAgain: true }, way);
  }
});

test('dashboard: the late response to a cancelled dialog leaves the next dialog open', { skip: NO_BROWSER }, async (context) => {
  const visitor = await openNewQueue(context);
  const { page } = visitor;
  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  await page.route('**/api/**', async (route) => {
    if (route.request().method() !== 'GET') await released;
    await route.continue();
  });
  await visitor.fill({ Name: 'first' });
  await page.getByRole('dialog').locator('button[type=submit]').click();
  await visitor.press('Cancel');
  await visitor.press('New queue');
  await visitor.fill({ Name: 'second' });
  release();
  await page.locator('.ask-first > .done', { hasText: 'first' }).waitFor();
  assert.equal(await page.getByRole('dialog').getByLabel('Name', { exact: true }).inputValue(), 'second');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});
