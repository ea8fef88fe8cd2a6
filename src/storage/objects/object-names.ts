import { randomBytes } from 'node:crypto';
import { assert } from '../../base/assert.js';

const SEGMENT = /^[a-z0-9.-]+$/;

/** A valid name needs no escaping and cannot leave the store's folder. */
export function isObjectName(name: string): boolean {
  return name.split('/').every((segment) => SEGMENT.test(segment) && segment !== '.' && segment !== '..');
}

export function assertObjectName(name: string): void {
  assert(isObjectName(name), 'the name of an object has lower-case letters, digits, dots and hyphens between its slashes');
}

/** The empty text is the top folder. */
export function assertFolderName(folder: string): void {
  assert(folder === '' || (folder.endsWith('/') && isObjectName(folder.slice(0, -1))), 'the name of a folder ends with a slash');
}

/** It is a valid name in the object's own folder, so that a file left by a crash is listed and can be deleted as an orphan. */
export function temporaryNameOf(name: string): string {
  return `${name}.${randomBytes(8).toString('hex')}.tmp`;
}
