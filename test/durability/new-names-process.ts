import { writeSync } from 'node:fs';
import { join } from 'node:path';
import { SystemClock } from '../../src/base/clock.js';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { makeDataDirectory } from '../../src/launcher/data-lock.js';
import { writeJsonFile } from '../../src/runtime/core/data-directory/json-file.js';
import { openLmdbStore } from '../../src/storage/lmdb/lmdb-store.js';
import { AuditLog } from '../../src/telemetry/audit/audit-log.js';
import { append, apply, bytesOf, entryOf, seal } from '../storage/conformance/under-test.js';

/* Started by new-names.test.ts under strace. It writes a line to standard output whenever it has been told that something is durable. */

const LONG = 100_000;
const dataPath = join(process.argv[2], 'new', 'data');
const say = (what: string): number => writeSync(1, `durable: ${what}\n`);

makeDataDirectory(dataPath);
say('data directory');
writeJsonFile(join(dataPath, 'journal', 'shape.json'), {});
say('small file');

const options = { directory: join(dataPath, 'journal', 'lane-0'), flushDeadlineMs: 60_000 };
const store = openLmdbStore(options);
await apply(store.table, [{ key: bytesOf('key'), value: bytesOf('value') }]);
say('table of a new lane');
const first = store.create(1);
await append(first, [entryOf(1, 1, LONG)]);
say('long commit');
await append(store.create(2), [entryOf(1, 2)]);
say('short commit in a new segment');
await seal(first);
store.quarantine(1, 'test');
await append(store.reopen(2), [entryOf(1, 3)]);
say('commit after a quarantine');
await store.close();

// An orderly end removes the write-ahead log and the empty data file, so they are created again.
const next = openLmdbStore(options);
await append(next.reopen(2), [entryOf(1, 4)]);
say('commit after a restart');
await next.close();

const limits = { fileBytesMax: 1000, filesMax: 2, queueMax: 10 };
const audit = new AuditLog({ ...limits, directory: join(dataPath, 'audit'), clock: new SystemClock(), log: SILENT_LOGGER });
audit.record('test', {});
await audit.close();
say('audit record');
