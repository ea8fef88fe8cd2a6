import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { isSampled } from '../seed.js';
import { DEMO_PASSWORD, DEMO_PLACES, DemoTraffic } from './demo-traffic.js';
import { accessFaults, NO_BROWSER, openDashboard } from './open-page.js';
import { intruders } from './read-back.js';
import { show, tour } from './tour.js';

/* Every page, tab and dialog, with MQTT and Kafka traffic. `open-page.ts` also fails a test on any console error or refused request. */

const DESKTOP = { width: 1280, height: 900 };
const PHONE = { width: 360, height: 700 };
/** Names what scrolls sideways: the page, a table or a dialog. */
const TOO_WIDE = `[document.documentElement, ...document.querySelectorAll('.table, dialog')]
  .filter(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth + 1)
  .map((element) => element.localName + ' ' + element.getAttribute('aria-label') + ' is ' + element.scrollWidth + ' px wide')`;

let started: Promise<DemoTraffic> | null = null;

after(async () => (await started)?.stop());

async function openAs(context: TestContext, role: string, tenant: string | null = null): Promise<Page> {
  started ??= DemoTraffic.start();
  const demo = await started;
  const name = `${role}-of-${tenant ?? 'all'}`;
  await demo.call('POST', '/operators', { name, password: DEMO_PASSWORD, role, tenant });
  const { httpUrl } = demo.broker;
  const place = { httpAddress: new URL(httpUrl).host, dashboardUrl: () => httpUrl };
  return (await openDashboard(context, place, { viewport: DESKTOP }, { name, password: DEMO_PASSWORD })).page;
}

test('dashboard: every page, tab and dialog passes axe in light and dark, and fits 360 px', { skip: NO_BROWSER }, async (context) => {
  const page = await openAs(context, 'admin');
  const faults: string[] = [];
  const views: string[] = [];
  for await (const view of tour(page, { places: DEMO_PLACES })) {
    views.push(view);
    const found = [...(await intruders(page))];
    if (/not found|failed to load/.test((await page.locator('h1').textContent()) ?? '')) found.push('the page is not shown');
    // axe takes most of the time, so it checks a sample of the views.
    if (isSampled(views.length)) {
      found.push(...(await accessFaults(page)));
      await page.emulateMedia({ colorScheme: 'dark' });
      found.push(...(await accessFaults(page, 'color-contrast')).map((fault) => `dark ${fault}`));
      await page.emulateMedia({ colorScheme: 'light' });
    }
    await page.setViewportSize(PHONE);
    await page.evaluate('new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))'); // Charts follow a frame later.
    found.push(...(await page.evaluate<string[]>(TOO_WIDE)));
    await page.setViewportSize(DESKTOP);
    faults.push(...found.map((fault) => `${view}: ${fault}`));
  }
  assert.deepEqual(faults, []);
  for (const view of ['#/audit', '#/users New user', '#/streams/default/orders?tab=settings']) assert.ok(views.includes(view), view);
});

test('dashboard: a viewer is offered no change on any page, and no request is refused', { skip: NO_BROWSER }, async (context) => {
  const page = await openAs(context, 'viewer');
  const offers: string[] = [];
  for await (const view of tour(page, { places: DEMO_PLACES.filter((place) => !place.startsWith('#/traces')) })) {
    const buttons = await page.locator('main :is(.ask-first > button, button[type=submit])').allTextContents();
    offers.push(...buttons.filter((text) => !/^(Explain|Search|Test)$/.test(text)).map((text) => `${view}: ${text}`));
  }
  assert.deepEqual(offers, []);
});

test('dashboard: an admin of one tenant sees nothing of others, and no request is refused', { skip: NO_BROWSER }, async (context) => {
  const page = await openAs(context, 'admin', 'acme');
  assert.equal(await page.getByLabel('Show tenant').count(), 0);
  for await (const view of tour(page, { places: ['#/clients/acme/portal', '#/streams/acme/mqtt', '#/topics/acme/meters%2F1'] }))
    assert.doesNotMatch(
      (await page.locator('main').textContent()) ?? '',
      /order-service|gateway-hall-a|clickstream|fulfilment|scada/,
      view,
    );
});

test('dashboard: the tenant selector narrows every list, and is kept over a reload', { skip: NO_BROWSER }, async (context) => {
  const page = await openAs(context, 'operator');
  await show(page, '#/clients');
  await page.getByRole('link', { name: 'gateway-hall-a' }).waitFor();
  await page.getByLabel('Show tenant').selectOption('acme');
  await page.getByRole('link', { name: 'gateway-hall-a' }).waitFor({ state: 'detached' });
  await page.getByRole('link', { name: 'portal' }).waitFor();
  await page.reload();
  await page.getByRole('link', { name: 'portal' }).waitFor();
  const only = /overview|clients|sessions|topics|subscriptions|streams|consumers|transactions|users|rules|bans|sinks|schemas/;
  const others =
    /order-service|gateway-hall-a|clickstream|fulfilment|scada|payment-gateway|no-commands|203\.0\.113|plant|status-reports|JSON Schema/;
  for await (const view of tour(page, { places: [], only }))
    assert.doesNotMatch((await page.locator('main tbody').allTextContents()).join(), others, view);
});
