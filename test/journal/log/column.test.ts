import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { CHUNK_ROWS, Column } from '../../../src/journal/log/column.js';
import { randomRuns } from '../../seed.js';

test('column: it has the rows that an array would have, across the ends of its chunks', async () => {
  const count = fc.oneof(fc.nat(700), fc.constantFrom(1, CHUNK_ROWS - 1, CHUNK_ROWS, CHUNK_ROWS + 1));
  const steps = fc.array(fc.tuple(fc.constantFrom('push', 'push', 'push', 'pop', 'pop', 'drop', 'clear'), count), { maxLength: 20 });
  await fc.assert(
    fc.property(steps, (all) => {
      const column = new Column();
      const model: number[] = [];
      let value = 2 ** 48;
      for (const [step, times] of all) {
        for (let left = times; step === 'push' && left > 0; left -= 1) {
          value += 1;
          model.push(value);
          column.push(value);
        }
        for (let left = times; step === 'pop' && left > 0 && model.length > 0; left -= 1) assert.equal(column.pop(), model.pop());
        if (step === 'drop' && model.length >= CHUNK_ROWS) column.dropFirst(model.splice(0, CHUNK_ROWS).length);
        if (step === 'clear' && model.splice(0).length > 0) column.clear();
        assert.deepEqual(
          Array.from({ length: column.length }, (_, row) => column.get(row)),
          model,
        );
      }
    }),
    randomRuns(),
  );
});
