import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import {
  booleanOption,
  bytesOption,
  choiceOption,
  durationOption,
  integerOption,
  listOption,
} from '../../../src/connectors/options/forms.js';
import { TLS_FORMS } from '../../../src/connectors/options/tls.js';

const FORM = z.strictObject({
  flag: booleanOption(true, ''),
  count: integerOption(2, 1, 9, ''),
  list: listOption(['a'], ''),
  choice: choiceOption(['POST', 'PUT'], 'POST', ''),
  wait: durationOption(5000, 0, 600_000, ''),
  size: bytesOption(1024, 1, 2 ** 20, ''),
});

test('options: texts are read in any case, and missing ones get their defaults', () => {
  assert.deepEqual(FORM.parse({}), { flag: true, count: 2, list: ['a'], choice: 'POST', wait: 5000, size: 1024 });
  const given = { flag: 'No', count: ' 9', list: 'b, c,', choice: 'put', wait: '1.5 min', size: '2kib' };
  assert.deepEqual(FORM.parse(given), { flag: false, count: 9, list: ['b', 'c'], choice: 'PUT', wait: 90_000, size: 2048 });
});

test('options: a bad value is refused with what was expected', () => {
  const cases = [
    [{ flag: '' }, /true or false/],
    [{ count: '1.5' }, /from 1 to 9/],
    [{ choice: 'GET' }, /POST, PUT/],
    [{ wait: '30' }, /with a unit/],
    [{ wait: '6M' }, /ambiguous/],
    [{ size: '2MiB' }, /to 1MiB/],
  ] as const;
  for (const [given, message] of cases) assert.throws(() => FORM.parse(given), message);
  assert.throws(() => TLS_FORMS.tls_ca.parse('ca.pem'), /content of a PEM file/);
});
