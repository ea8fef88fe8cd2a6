import { Option } from 'commander';
import { BrokerError } from '../../base/errors.js';
import { fileText, firstLine, payloadIn } from './password-file.js';
import { type Field, hasType, wordsOf } from './question-fields.js';

/* Other users of a machine can see a command's arguments, so each secret field of a derived command can also come from a file. */

export function secretFileOption(field: Field): Option {
  const what = !hasType(field.schema, 'string') ? ' as JSON' : field.name === 'payload' ? '' : ' in its first line';
  const words = wordsOf(field.name);
  return new Option(`--${words}-file <file>`, `file with the ${words.replaceAll('-', ' ')}${what}; - reads standard input`);
}

/** @throws BrokerError RMQ-1001. */
export function secretIn({ name, schema }: Field, path: string): unknown {
  if (!hasType(schema, 'string')) return jsonIn(path);
  if (name !== 'payload') return firstLine(path);
  const payload = payloadIn(path);
  if (typeof payload === 'string' || hasType(schema, 'object')) return payload;
  throw new BrokerError('RMQ-1001', `from ${path}: the file is not UTF-8`, { cure: 'Pass binary data as base64' });
}

function jsonIn(path: string): unknown {
  const text = fileText(path);
  try {
    return JSON.parse(text);
  } catch {
    // The parser's message would quote the secret.
    throw new BrokerError('RMQ-1001', `from ${path}: the file is not JSON`, { cure: 'Check the content of the file' });
  }
}
