import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { NodeProcess } from '../../../bench/macro/journal/node-process.js';
import { packData } from './archive.js';
import { fill, fillAccounts } from './content.js';

/*
  Makes the archive of a format: what a version has on the disk when it is killed.

    node dist/test/durability/formats/make.js OTHER/dist/src/main.js test/durability/formats/format-N.gz
*/
const [main, file] = process.argv.slice(2).map((path) => resolve(path));
const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-format-'));
// One shard: the archive stays small.
const node = await NodeProcess.startFrom(main, dataPath, 'runtime.shards=1');
await fill(`mqtt://127.0.0.1:${node.port}`);
await fillAccounts(dataPath);
await node.end('SIGKILL');
writeFileSync(file, packData(dataPath));
rmSync(dataPath, { recursive: true });
