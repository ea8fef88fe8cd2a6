import assert from 'node:assert/strict';
import { appendFileSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { AuditLog } from '../../../src/telemetry/audit/audit-log.js';
import { type AuditPlace, latestRecords } from '../../../src/telemetry/audit/latest-records.js';

const RECORDS = 1500;

/** Lines of different lengths, some longer than the reader takes at once, in several files. */
async function written(context: TestContext): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-audit-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const clock = { nowMs: () => 1_700_000_000_000, monotonicMs: () => 0 };
  for (let from = 0; from < RECORDS; from += 500) {
    const log = new AuditLog({ directory, fileBytesMax: 200_000, filesMax: 50, queueMax: 1000, clock, log: SILENT_LOGGER });
    for (let at = from; at < from + 500; at += 1) log.record('noted', { text: 'ä'.repeat(at % 400 === 0 ? 90_000 : at % 97) });
    await log.close();
  }
  return directory;
}

test('latest audit records: they come from the last to the first over all files, and go on from any place', async (context) => {
  const directory = await written(context);
  const files = readdirSync(directory).sort();
  assert.ok(files.length > 1);
  appendFileSync(join(directory, files[files.length - 1]), '{"seq":'); // It is being written.
  const seen: number[] = [];
  let place: AuditPlace | null = null;
  for (let isOver = false; !isOver;) {
    let rest = 1 + (seen.length % 7);
    isOver = true;
    for await (const line of latestRecords(directory, place)) {
      seen.push(JSON.parse(line.text).seq);
      place = line.place;
      rest -= 1;
      isOver = false;
      if (rest === 0) break;
    }
  }
  assert.deepEqual(
    seen,
    Array.from({ length: RECORDS }, (_, at) => RECORDS - at),
  );
});
