import assert from 'node:assert/strict';
import { test } from 'node:test';
import { merged } from '../../harness/settings.js';
import { LIMITS } from './limits.js';
import type { LiveSetting } from './live-setting.js';
import { OFFERS } from './offers.js';
import { rest } from './rest.js';
import { Stage, type Table } from './stage.js';

/*
  Settings of each section, changed one after the other while clients are connected and publish. `npm test` has some of them; all:

    LIVE_SETTINGS=all npm test -- live-settings          one of them, or those of a section: LIVE_SETTINGS=mqtt.limits
*/

const wanted = process.env.LIVE_SETTINGS ?? '';

function isWanted({ path, isQuick }: LiveSetting): boolean {
  return wanted === '' ? isQuick === true : wanted === 'all' || path.startsWith(wanted);
}

function tableOf(path: string, value: unknown): Table {
  return path.split('.').reduceRight<unknown>((inner, key) => ({ [key]: inner }), value) as Table;
}

test('live settings: each takes effect on a broker under load, and nobody is disconnected', async (context) => {
  const stage = await Stage.open(context);
  for (const { path, to, beside = {}, look, sees } of [...OFFERS, ...LIMITS, ...rest(stage)].filter(isWanted))
    await context.test(`${path} = ${JSON.stringify(to)}`, async () => {
      try {
        if (Object.keys(beside).length > 0) await stage.change(beside);
        assert.notDeepEqual(await look(stage), sees, 'it was otherwise before');
        const { applied, refused } = await stage.change(merged(beside, tableOf(path, to)));
        assert.deepEqual([applied, refused], [[path], []]);
        assert.deepEqual(await look(stage), sees);
      } finally {
        await stage.change({});
      }
      await stage.crowd.assertWhole(path);
    });
});
