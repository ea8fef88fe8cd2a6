import assert from 'node:assert/strict';
import { test } from 'node:test';
import { balance, type Counted } from './balance.js';
import { Account, type Excuse } from './book.js';

/** Returns the kinds of findings for a receiver that misses one acknowledged message for each excuse. */
function kindsOf(excuses: readonly Excuse[], drops: Readonly<Record<string, number>>, doubts: Partial<Counted> = {}): string[] {
  const account = new Account('reader', 'reader-1');
  for (const _excuse of excuses) account.add(0).acknowledgedMs = 1;
  account.excuseOf = ({ index }) => excuses[index];
  const counted = { drops: new Map(Object.entries(drops)), mayBeHigh: false, mayBeLow: false, ...doubts };
  return balance([account], counted).map(({ kind }) => kind);
}

test('ledger: losses balance when each has a count for one of its reasons, or needs none', () => {
  assert.deepEqual(kindsOf([['full'], ['full', 'old'], 'uncounted'], { full: 1, old: 1 }), []);
});

test('ledger: a loss that nothing allows is a finding, although it is counted', () => {
  assert.deepEqual(kindsOf([[]], { full: 1 }, { mayBeHigh: true, mayBeLow: true }), ['lost: reader']);
});

test('ledger: one count does not cover two losses, unless counts have died with a process', () => {
  assert.deepEqual(kindsOf([['full'], ['full', 'old']], { full: 1 }), ['uncounted: full or old']);
  assert.deepEqual(kindsOf([['full'], ['full', 'old']], { full: 1 }, { mayBeLow: true }), []);
});

test('ledger: a count with the wrong reason is both a shortfall and a surplus', () => {
  assert.deepEqual(kindsOf([['old']], { full: 1 }), ['uncounted: old', 'overcounted: full']);
});

test('ledger: one loss may be counted twice only after a crash', () => {
  assert.deepEqual(kindsOf([['full', 'old']], { full: 1, old: 1 }), ['overcounted: full and old']);
  assert.deepEqual(kindsOf([['full', 'old']], { full: 1, old: 1 }, { mayBeHigh: true }), []);
});

test('ledger: a forbidden message is a finding once it has arrived', () => {
  const account = new Account('reader', 'reader-1');
  const entry = account.add(0);
  account.forbid([entry], 'a rule denies it');
  const kinds = (): string[] => balance([account], { drops: new Map(), mayBeHigh: false, mayBeLow: false }).map(({ kind }) => kind);
  assert.deepEqual(kinds(), []);
  account.take(entry.id, 1);
  assert.deepEqual(kinds(), ['unwanted: reader']);
});
