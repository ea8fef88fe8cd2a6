import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasLongList, jsonPieces } from '../../src/base/json-pieces.js';

test('json pieces: they join to the text of JSON.stringify, and no piece has a whole long list', async () => {
  const entries = Array.from({ length: 2001 }, (_, at) => (at === 1000 ? undefined : { name: `"ü${at}`, none: undefined }));
  const object = { none: undefined, 'a "name"': null, entries, short: [1], nextPage: 'x' };
  const pieces: string[] = [];
  for await (const piece of jsonPieces(object)) pieces.push(piece);
  assert.equal(pieces.join(''), JSON.stringify(object));
  assert.ok(pieces.every((piece) => piece.length < JSON.stringify(entries).length * 0.6));
  assert.deepEqual([object, { short: [1] }, entries, null, 'text'].map(hasLongList), [true, false, false, false, false]);
});
