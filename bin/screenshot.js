'use strict';

/*
  Takes pictures of the dashboard, on a broker with three shards and MQTT and Kafka traffic (test/dashboard/demo-traffic.ts).
  It needs the package chromium.

    npm run screenshot                     retakes docs/images/dashboard.png, after 90 seconds of traffic
    npm run screenshot -- --all FOLDER     writes every page, tab and dialog to FOLDER: light, dark, and at 360 px

    --only REGEX      with --all: only pages whose address matches, such as 'streams|consumers'
    --looks LIST      with --all: some of light,dark,phone
    --seconds N       how long traffic runs before the first picture
    --set KEY=VALUE   a setting of the broker
*/

const { mkdirSync, statSync } = require('node:fs');
const path = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');
const { parseArgs } = require('node:util');
const { buildIfStale, DIST, ROOT } = require('./build.js');

const PICTURE = path.join(ROOT, 'docs/images/dashboard.png');
const PICTURE_BYTES_MAX = 200_000;
const DESKTOP = { width: 1440, height: 900 };
const LOOKS = {
  light: { colorScheme: 'light', viewport: DESKTOP },
  dark: { colorScheme: 'dark', viewport: DESKTOP },
  phone: { colorScheme: 'light', viewport: { width: 360, height: 740 } },
};
/** Long lists are cut here, because the rest looks the same. */
const HEIGHT_MAX = 2000;

async function main() {
  const { values } = parseArgs({
    options: {
      all: { type: 'string' },
      only: { type: 'string', default: '.' },
      looks: { type: 'string', default: Object.keys(LOOKS).join() },
      seconds: { type: 'string' },
      set: { type: 'string', multiple: true, default: [] },
    },
  });
  const seconds = Number(values.seconds ?? (values.all === undefined ? 90 : 15));
  const looks = values.looks.split(',');
  const only = new RegExp(values.only);
  if (!(seconds >= 0)) throw new Error('--seconds must be a number');
  if (!looks.every((look) => Object.hasOwn(LOOKS, look))) throw new Error(`--looks takes some of ${Object.keys(LOOKS).join()}`);
  if (!buildIfStale(false)) throw new Error('RMQ-1007 build failed (see above).');
  const { DEMO_PASSWORD, DEMO_PLACES, DemoTraffic } = await import(path.join(DIST, 'test/dashboard/demo-traffic.js'));
  const { launchChromium } = await import(path.join(DIST, 'bench/macro/dashboard/open-pages.js'));
  const { show, tour } = await import(path.join(DIST, 'test/dashboard/tour.js'));

  const demo = await DemoTraffic.start(...values.set);
  let browser = null;
  try {
    await sleep(seconds * 1000);
    browser = await launchChromium();
    const page = await signIn(browser, demo.broker.httpUrl, DEMO_PASSWORD);
    await show(page, '#/overview');
    if (values.all === undefined) return await takeReadmePicture(page);
    mkdirSync(values.all, { recursive: true });
    for await (const view of tour(page, { places: DEMO_PLACES, only })) await takeLooks(page, values.all, view, looks);
  } finally {
    await browser?.close();
    await demo.stop();
  }
}

async function signIn(browser, url, password) {
  const page = await browser.newPage({ ...LOOKS.light, reducedMotion: 'reduce' });
  page.on('pageerror', (error) => process.stderr.write(`${page.url()}: ${error.stack}\n`));
  page.on('response', (answer) => answer.status() >= 400 && process.stderr.write(`${answer.status()} ${answer.url()}\n`));
  await page.goto(`${url}/dashboard/`);
  await page.getByLabel('Name').fill('admin');
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
  return page;
}

async function takeReadmePicture(page) {
  await page.mouse.move(0, 0);
  await page.screenshot({ path: PICTURE });
  const { size } = statSync(PICTURE);
  process.stdout.write(`${PICTURE}: ${size} bytes\n`);
  if (size > PICTURE_BYTES_MAX) throw new Error(`the picture is larger than ${PICTURE_BYTES_MAX} bytes`);
}

async function takeLooks(page, folder, view, looks) {
  const name = decodeURIComponent(view).replace('/default/', '/').toLowerCase().match(/\w+/g).join('-');
  const isDialog = (await page.getByRole('dialog').count()) > 0;
  for (const look of looks) {
    const { colorScheme, viewport } = LOOKS[look];
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(viewport);
    const height = Math.min(HEIGHT_MAX, await page.evaluate('document.documentElement.scrollHeight'));
    if (!isDialog) await page.setViewportSize({ ...viewport, height });
    const file = path.join(folder, `${name}.${look}.png`);
    await page.screenshot({ path: file });
    process.stdout.write(`${file}\n`);
  }
  await page.setViewportSize(DESKTOP);
}

main().catch((error) => {
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 1;
});
