import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import type { Payload } from '../../admin/questions/mqtt-retained.js';
import { BrokerError, systemCodeOf } from '../../base/errors.js';
import { isReadable, textOf } from '../../base/file-text.js';

/** @param path - is standard input. @throws BrokerError RMQ-1001. */
export function fileText(path: string): string {
  try {
    return textOf(readFileSync(path === '-' ? 0 : path)); // Descriptor 0: standard input.
  } catch (error) {
    throw new BrokerError('RMQ-1001', `from ${shownPath(path)}: ${systemCodeOf(error)}`, { cause: error });
  }
}

function shownPath(path: string): string {
  return path === '-' ? 'standard input' : path;
}

/** @param path - is standard input. @throws BrokerError RMQ-1001. */
export function firstLine(path: string): string {
  const [line] = fileText(path).split(/\r\n|\r|\n/, 1);
  // A password with other letters than were typed would let nobody in.
  if (!isReadable(line))
    throw new BrokerError('RMQ-1001', `from ${shownPath(path)}: the file is not UTF-8`, { cure: 'Save the file as UTF-8' });
  return line;
}

/** For an account: one without a password would be made by mistake, and nobody could log in. @throws BrokerError RMQ-1001, RMQ-1025. */
export function newPasswordIn(path: string): string {
  const password = firstLine(path);
  if (password === '')
    throw new BrokerError('RMQ-1025', '(the first line is empty; nothing was changed)', {
      cure: 'Put the password in the first line of the file',
    });
  return password;
}

/** What a password has at its ends that nobody sees, and that nobody would type; empty: nothing. It is kept, for it may be meant. */
export function noteOnBlanks(password: string): string {
  const before = password.length - password.trimStart().length;
  const after = password.length - password.trimEnd().length;
  if (before === password.length) return `the password consists only of ${blanks(before)}`;
  const ends = [...(before > 0 ? [`begins with ${blanks(before)}`] : []), ...(after > 0 ? [`ends with ${blanks(after)}`] : [])];
  return ends.length === 0 ? '' : `the password ${ends.join(' and ')}`;
}

function blanks(count: number): string {
  return count === 1 ? '1 space' : `${count} spaces`;
}

/** All bytes of a file, unchanged. @throws BrokerError RMQ-1001. */
export function payloadIn(path: string): Payload {
  try {
    const bytes = readFileSync(path === '-' ? 0 : path); // Descriptor 0: standard input.
    return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') };
  } catch (error) {
    throw new BrokerError('RMQ-1001', `from ${path}: ${systemCodeOf(error)}`, { cause: error });
  }
}
