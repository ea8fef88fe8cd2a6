import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { firstLine, newPasswordIn, noteOnBlanks } from '../../src/launcher/ctl/password-file.js';

test('ctl: the password in a file is what was typed, however the editor saved it; in unknown letters it is refused', () => {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-ctl-password-'));
  const path = join(directory, 'password');
  const text = 'geheim-ü\r\n';
  for (const saved of [Buffer.from(text), Buffer.from(`\ufeff${text}`), Buffer.from(`\ufeff${text}`, 'utf16le')]) {
    writeFileSync(path, saved);
    assert.equal(firstLine(path), 'geheim-ü');
  }
  writeFileSync(path, 'geheim1  \rsecond line');
  assert.equal(firstLine(path), 'geheim1  ');
  writeFileSync(path, Buffer.from(text, 'latin1'));
  assert.throws(() => firstLine(path), /RMQ-1001 .*not UTF-8/);
  rmSync(directory, { recursive: true });
});

test('ctl: an empty file is no password for a new account', () => {
  assert.throws(() => newPasswordIn('/dev/null'), /RMQ-1025 .*the first line is empty; nothing was changed/);
});

test('ctl: blanks at the ends of a password are kept and told, for nobody sees them', () => {
  const rows: readonly (readonly [string, string])[] = [
    ['geheim1', ''],
    ['mein geheim', ''],
    ['geheim1  ', 'the password ends with 2 spaces'],
    ['\tgeheim1', 'the password begins with 1 space'],
    [' geheim1 ', 'the password begins with 1 space and ends with 1 space'],
    ['   ', 'the password consists only of 3 spaces'],
  ];
  for (const [password, note] of rows) assert.equal(noteOnBlanks(password), note);
});
