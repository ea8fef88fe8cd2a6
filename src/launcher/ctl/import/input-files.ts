import { readdirSync, readFileSync, statSync } from 'node:fs';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { textOf } from '../../../base/file-text.js';

export const INPUT_BYTES_MAX: number = 500 * 1024 * 1024;

const SYSTEM_CAUSES: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file or directory',
  EACCES: 'permission denied',
  ENOTDIR: 'it is not a directory',
  EROFS: 'the file system is read-only',
};

/** The cause must not quote the input, which may contain secrets. */
export function inputError(where: string, cause: string, cure = 'Correct the file and try again'): BrokerError {
  return new BrokerError('RMQ-1036', `(${where}: ${cause}; nothing was imported)`, { cure });
}

/** Runs a file operation, and names the path and the cause if it fails. */
export function withPath<T>(path: string, operation: () => T): T {
  try {
    return operation();
  } catch (error) {
    const code = systemCodeOf(error);
    throw inputError(path, SYSTEM_CAUSES[code] ?? code, 'Check the path and its permissions');
  }
}

export function isDirectory(path: string): boolean {
  return withPath(path, () => statSync(path).isDirectory());
}

export function namesIn(path: string): string[] {
  return withPath(path, () => readdirSync(path));
}

export function readBytes(path: string): Buffer {
  const stats = withPath(path, () => statSync(path));
  if (!stats.isFile()) throw inputError(path, 'it is not a regular file');
  if (stats.size > INPUT_BYTES_MAX) throw inputError(path, `the file is larger than ${INPUT_BYTES_MAX} bytes`);
  return withPath(path, () => readFileSync(path));
}

/** Returns text with line feeds. Bytes that are not UTF-8 stay as U+FFFD, because they do no harm in a comment. */
export function decodeText(bytes: Uint8Array, where: string): string {
  const text = textOf(bytes);
  if (text.includes('\0')) throw inputError(where, 'the file is not UTF-8 text', 'Save it as UTF-8');
  // Files that were joined together have a byte order mark at the start of each part.
  return text.replace(/\r\n?/g, '\n').replace(/^\ufeff+/gm, '');
}

export function readText(path: string): string {
  return decodeText(readBytes(path), path);
}

export function encodingError(where: string): BrokerError {
  return inputError(where, 'the line is not UTF-8', 'Save the file as UTF-8');
}
