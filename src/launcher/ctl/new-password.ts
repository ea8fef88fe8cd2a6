import { Option } from 'commander';
import { BrokerError } from '../../base/errors.js';
import { newPasswordIn, noteOnBlanks } from './password-file.js';
import type { Terminal } from './terminal.js';

/* A password that somebody is to have from now on. */

export interface PasswordFlag {
  readonly passwordFile?: string;
}

export function passwordFile(): Option {
  return new Option('--password-file <file>', 'file with the password in its first line; - reads standard input; default: prompt for it');
}

/** @throws BrokerError RMQ-1001, RMQ-1025. */
export async function passwordFor(terminal: Terminal, name: string, flag: PasswordFlag): Promise<string> {
  const password = await askedPassword(terminal, name, flag);
  const note = noteOnBlanks(password);
  if (note !== '') terminal.err(`${note}\n`);
  return password;
}

async function askedPassword(terminal: Terminal, name: string, { passwordFile: path }: PasswordFlag): Promise<string> {
  if (path !== undefined) return newPasswordIn(path);
  if (!terminal.isInteractive)
    throw new BrokerError('RMQ-1025', '(cannot prompt for a password without a terminal)', { cure: 'Pass --password-file' });
  const password = await terminal.secret(`Password for ${name}`);
  if (password === '') throw new BrokerError('RMQ-1025', '(the password is empty; nothing was changed)', { cure: 'Enter a password' });
  if ((await terminal.secret('Repeat the password')) !== password)
    throw new BrokerError('RMQ-1025', '(the passwords do not match; nothing was changed)', { cure: 'Try again' });
  return password;
}
