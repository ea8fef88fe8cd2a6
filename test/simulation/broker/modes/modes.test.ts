import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingFacts } from '../../../../src/settings/reference.js';
import { DRAWN_SETTINGS, drawModes } from './modes.js';
import { DRAWN_ELSEWHERE, EXCUSED } from './other-settings.js';

const NAMES = [...Object.keys(DRAWN_SETTINGS), ...[DRAWN_ELSEWHERE, EXCUSED].flatMap(Object.values).flatMap((text) => text.split(/\s+/))];
const PATHS = settingFacts()
  .map(({ path }) => path)
  .filter((path) => path !== 'streams');

function covers(name: string, path: string): boolean {
  return path === name || path.startsWith(`${name}.`) || path.startsWith(`${name}[]`);
}

test('simulated modes: every setting is either drawn or excused', () => {
  assert.deepEqual(
    PATHS.filter((path) => NAMES.filter((name) => covers(name, path)).length !== 1),
    [],
    'add it to modes.ts if it selects another path, and otherwise to other-settings.ts',
  );
});

test('simulated modes: every listed name is a setting', () => {
  assert.deepEqual(
    NAMES.filter((name) => !PATHS.some((path) => covers(name, path))),
    [],
  );
});

test('simulated modes: a hundred seeds draw every value of every setting', () => {
  const drawn = Array.from({ length: 100 }, (_, seed) => Object.entries(drawModes(seed))).flat();
  const missing = Object.entries(DRAWN_SETTINGS).flatMap(([path, values]) =>
    values.filter((value) => !drawn.some(([one, its]) => one === path && its === value)).map((value) => `${path}=${value}`),
  );
  assert.deepEqual(missing, []);
});
