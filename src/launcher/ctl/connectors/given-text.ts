import { Option } from 'commander';
import { BrokerError } from '../../../base/errors.js';
import { isReadable } from '../../../base/file-text.js';
import { fileText } from '../password-file.js';

/* SQL, options and secrets that come from files. */

export interface SqlFlags {
  readonly sql?: string;
  readonly sqlFile?: string;
}

export function sqlOptions(): Option[] {
  return [
    new Option('--sql <text>', 'SQL that selects messages and turns them into rows').conflicts('sqlFile'),
    new Option('--sql-file <file>', 'file with that SQL; - reads standard input'),
  ];
}

export function sqlOf({ sql, sqlFile }: SqlFlags): string | undefined {
  return sqlFile === undefined ? sql : textIn(sqlFile);
}

/** The text of a file with line feeds as line ends, and without those at its end. @throws BrokerError RMQ-1001, RMQ-1049. */
export function textIn(path: string): string {
  const text = fileText(path).replace(/\r\n?/g, '\n').replace(/\n+$/, '');
  const where = path === '-' ? 'standard input' : path;
  if (!isReadable(text)) throw new BrokerError('RMQ-1049', `(${where} is not UTF-8 text)`, { cure: 'Save the file as UTF-8' });
  if (text === '') throw new BrokerError('RMQ-1049', `(${where} is empty)`);
  return text;
}
