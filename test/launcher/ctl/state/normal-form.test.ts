import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { openSourceFile } from '../../../../src/launcher/ctl/state/source-file.js';
import { StateFile } from '../../../../src/launcher/ctl/state/state-file.js';

/** Returns the action of a stream with these fields, as `state apply` reads it. */
async function schemaActionOf(context: TestContext, fields: string): Promise<string | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'state-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'state.yaml');
  writeFileSync(path, `version: 1\ntenants:\n  default:\n    streams:\n      ovens: { ${fields} }\n`);
  const { entries } = new StateFile(await openSourceFile(path));
  return entries.find((entry) => entry.kind === 'streams')?.value.schema_action;
}

test('state: a stream without a schema may state the default action of 0.11, but no other one', async (context) => {
  assert.equal(await schemaActionOf(context, 'schema_action: divert'), 'refuse');
  assert.equal(await schemaActionOf(context, 'schema_action: divert, schema_subject: heat'), 'divert');
  await assert.rejects(schemaActionOf(context, 'schema_action: count'), { code: 'RMQ-1036' });
});
