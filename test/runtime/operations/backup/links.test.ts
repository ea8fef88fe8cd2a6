import assert from 'node:assert/strict';
import { win32 } from 'node:path';
import { test } from 'node:test';
import { placesOf, referenceTo } from '../../../../src/runtime/operations/backup/links.js';

test('backup links: an increment that is written on Windows names its base so that both systems find it', () => {
  assert.equal(referenceTo('C:\\backups\\full', 'C:\\backups\\monday', win32), 'full');
  assert.equal(referenceTo('\\\\nas\\mq\\full', '\\\\nas\\mq\\days\\monday', win32), '../full');
  assert.equal(referenceTo('D:\\full', 'C:\\backups\\monday', win32), 'D:/full');
  assert.deepEqual(placesOf('../full', 'C:\\backups\\days\\monday', win32), ['C:/backups/full', 'C:/backups/days/full']);
  assert.deepEqual(placesOf('full', '\\\\nas\\mq\\monday', win32), ['//nas/mq/full']);
  assert.deepEqual(placesOf('../full', '/backups/days/monday'), ['/backups/full', '/backups/days/full']);
  assert.ok(placesOf('D:/full', '/backups/monday').includes('/backups/full'));
});
