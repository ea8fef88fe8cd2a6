import { isReadable } from './file-text.js';

/** A line `user:hash` of a password file, as mosquitto_passwd and htpasswd write it. */
export interface PasswordLine {
  /** Counted from 1. */
  readonly line: number;
  /** Empty if the line has no name. */
  readonly name: string;
  readonly hash: string;
  /** Why the line is malformed, or null. The hash itself is not checked here. */
  readonly fault: string | null;
}

/** Skips empty lines and comments, and trims names and hashes. */
export function* passwordLines(text: string): Generator<PasswordLine, void, undefined> {
  for (const [index, written] of text.split(/\r\n|\r|\n/).entries()) {
    const line = written.trim();
    if (line === '' || line.startsWith('#')) continue;
    const colon = line.indexOf(':');
    const name = line.slice(0, Math.max(0, colon)).trimEnd();
    const fault = name === '' ? 'expected user:hash' : isReadable(line) ? null : 'the line is not UTF-8';
    yield { line: index + 1, name, hash: line.slice(colon + 1).trimStart(), fault };
  }
}
