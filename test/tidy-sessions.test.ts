import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listFiles, readSource } from './source-files.js';

const SESSION = 'src/broker/topics/clients/session.ts';
const FOLDER = 'src/broker/topics/sessions/';
const SOURCES = ['src/broker', 'src/runtime', 'src/protocols/mqtt'].flatMap((folder) => listFiles(folder, '.ts')).map(readSource);

function assignments(fields: readonly string[], isAllowed: (path: string) => boolean): string[] {
  const pattern = new RegExp(`\\b(?:\\w*[sS]ession|durable|subscriber)\\.(?:${fields.join('|')}) (?:[-+]|\\?\\?|\\|\\||&&)?= `, 'g');
  return SOURCES.flatMap(({ path, code }) => (isAllowed(path) ? [] : (code.match(pattern) ?? []).map((found) => `${path}: ${found}`)));
}

test('tidy: only the folder of sessions assigns their fields', () => {
  const fields = [SESSION, `${FOLDER}durable-session.ts`].flatMap(
    (path) => readSource(path).code.match(/(?<=^ {2})\w+(?=(?::.*)? = )/gm) ?? [],
  );
  assert.ok(fields.includes('slot') && fields.includes('gap'), 'the fields were found');
  assert.deepEqual(
    assignments(fields, (path) => path.startsWith(FOLDER)),
    [],
    'give the session a method',
  );
});

test('tidy: only a session assigns the fields that follow from its state', () => {
  const fields = ['state', 'connection', 'slot', 'holding', 'endsAtMs', 'pendingWill', 'isReady'];
  assert.deepEqual(
    assignments(fields, () => false),
    [],
    `use a transition of ${SESSION}`,
  );
});
