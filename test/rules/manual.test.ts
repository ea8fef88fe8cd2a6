import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { compileRule } from '../../src/rules/compile.js';
import { FUNCTIONS } from '../../src/rules/functions/function-table.js';
import { blocksOf } from '../docs/code-blocks.js';
import { ROOT } from '../source-files.js';

const PAGE = 'docs/rules.md';

test('rules: every statement in the manual compiles', () => {
  const blocks = blocksOf(PAGE).filter(({ language }) => language === 'sql');
  assert.ok(blocks.length > 0);
  for (const { text } of blocks) assert.doesNotThrow(() => compileRule(text), text);
});

test('rules: the manual names every function except two alternative spellings', () => {
  const page = readFileSync(join(ROOT, PAGE), 'utf8');
  const missing = [...FUNCTIONS.keys()].filter((name) => !new RegExp(`\`${name}[\`(]`).test(page));
  assert.deepEqual(missing, ['byteszie', 'timezone_to_second']);
});
