import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const RUN = fileURLToPath(new URL('./vectors/run.js', import.meta.url));

/** Written from the specification: basic.ack of tag 7 on channel 2. */
const ACK = {
  what: 'basic.ack',
  frame: 'method',
  channel: 2,
  fields: { 'delivery-tag': 7, multiple: true },
  hex: '0100020000000d003c0050000000000000000701ce',
};
const HEADER = { what: 'protocol header', frame: 'protocol header', protocol_id: 3, version: '1.0.0', hex: '414d515003010000' };

test('amqp vectors: the runner accepts frames that match their description, and names one that does not', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-vectors-'));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, '0-9-1.json'), JSON.stringify({ cases: [ACK, { ...ACK, fields: { ...ACK.fields, multiple: false } }] }));
  writeFileSync(join(folder, '1.0.json'), JSON.stringify({ cases: [HEADER] }));
  const { stdout, status } = spawnSync(process.execPath, [RUN, folder], { encoding: 'utf8' });
  assert.match(stdout, /^✖ 0-9-1\.json, case 1, basic\.ack/);
  assert.match(stdout, /2 frames are read and written as they are, 1 are not\n$/);
  assert.equal(status, 1);
});
