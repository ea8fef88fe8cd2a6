import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/*
  node example.js HEADING FILE COMMAND...

  Runs the code below a heading of docs/rocketmq.md, with the ports and the topic of the job. The command gets the file as its last argument.
*/

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const [heading, name, command, ...words] = process.argv.slice(2);
const { NAMESRV_ADDR = '', ROCKETMQ_ENDPOINTS = '', TOPIC } = process.env;
assert.ok(NAMESRV_ADDR !== '' && ROCKETMQ_ENDPOINTS !== '', 'the addresses of the broker are given');

const section = readFileSync(join(ROOT, 'docs/rocketmq.md'), 'utf8').split(`\n### ${heading}\n`)[1] ?? '';
const code = /```\w+\n(.*?)```/s.exec(section)?.[1] ?? assert.fail(`there is no example for ${heading}`);
// Within the project, so that Node.js finds the client's package.
const folder = mkdtempSync(join(ROOT, 'dist/example-'));
try {
  const file = join(folder, name);
  writeFileSync(
    file,
    code
      .replaceAll('127.0.0.1:9876', NAMESRV_ADDR)
      .replaceAll('127.0.0.1:8081', ROCKETMQ_ENDPOINTS)
      .replaceAll(/\b(?:orders|billing)\b/g, `${TOPIC}-example`),
  );
  assert.match(execFileSync(command, [...words, file], { encoding: 'utf8', timeout: 120_000 }), /^received hello$/m);
  process.stdout.write(`ok the example for ${heading}\n`);
} finally {
  rmSync(folder, { recursive: true });
}
