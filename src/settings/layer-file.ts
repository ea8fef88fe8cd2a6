import { readFileSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { parse as parseToml, TomlError } from 'smol-toml';
import { BrokerError, systemCodeOf } from '../base/errors.js';
import { isReadable, textOf } from '../base/file-text.js';
import { fromTable, type Layer, meantLayer, type Problem } from './layers.js';
import { locateKeys } from './toml-positions.js';

/* A settings file as a layer. What is wrong in it is in the layer's problems, all at once, each with line and column. */

export interface FileLayer extends Layer {
  /** As shown to people: relative to the folder one stands in, if it is below. */
  readonly shownPath: string;
}

/** After so many errors of syntax the rest of a file says nothing any more. */
const SYNTAX_ERRORS_MAX = 20;

/** @param path absolute. @returns null if the file does not exist. Throws RMQ-1001 if it cannot be read. */
export function readLayerFile(path: string, kind: 'file' | 'override', workingDirectory: string): FileLayer | null {
  const fromHere = relative(workingDirectory, path);
  const shownPath = fromHere === '' || fromHere.startsWith('..') ? path : fromHere;
  let text: string;
  try {
    text = textOf(readFileSync(path)).replace(/\r(?!\n)/g, '\n'); // Some editors end lines so.
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(systemCodeOf(error))) return null;
    const code = systemCodeOf(error);
    throw new BrokerError('RMQ-1001', `from ${shownPath}: ${code === 'EISDIR' ? 'it is a folder' : code}`, { cause: error });
  }
  if (!isReadable(text)) {
    const line = text.split('\n').findIndex((candidate) => !isReadable(candidate)) + 1;
    const what = 'is not valid UTF-8: save the file as UTF-8';
    return { entries: [], warnings: [], problems: [{ where: `${shownPath}:${line}`, what }], shownPath };
  }
  const syntax: Problem[] = [];
  const table = tableOf(text, shownPath, syntax);
  const positionOf = locateKeys(text);
  const whereOf = (settingPath: string): string => {
    const position = positionOf(settingPath);
    return position === '' ? shownPath : `${shownPath}:${position}`;
  };
  const layer = fromTable(table, { kind, where: shownPath }, whereOf);
  const { entries, problems, warnings } = meantLayer(layer, { own: dirname(path), standing: workingDirectory });
  if (kind === 'file' && entries.length === 0 && problems.length === 0 && syntax.length === 0)
    warnings.push({ where: '', what: `${shownPath} sets nothing: all settings have their defaults` });
  return { entries, problems: [...syntax, ...problems], warnings, shownPath };
}

/** What is left of a file without the lines that are no TOML, so that these do not hide what else is wrong. */
function tableOf(text: string, shownPath: string, syntax: Problem[]): object {
  const lines = text.split('\n');
  for (;;) {
    try {
      return parseToml(lines.join('\n'));
    } catch (error) {
      if (!(error instanceof TomlError)) throw error;
      const reason = error.message.split('\n')[0].replace(/^Invalid TOML document: /, '');
      const line = lines[error.line - 1] ?? '';
      syntax.push({ where: `${shownPath}:${error.line}:${error.column}`, what: foreignCharacterIn(line) ?? reason });
      // Without a header, or a part of something longer, the lines after it would mean something else.
      if (syntax.length >= SYNTAX_ERRORS_MAX || !/^\s*[^[\]{}#=]+=[^[\]{}]*$/.test(line) || /"""|'''/.test(text)) return {};
      lines[error.line - 1] = '';
    }
  }
}

/** What word processors and web pages make of quotation marks and blanks looks right and is not. @returns null if the line has none. */
function foreignCharacterIn(line: string): string | null {
  const found = /[\u00a0\u00ab\u00bb\u2000-\u201f\u202f\u3000]/.exec(line.split('#', 1)[0])?.[0];
  if (found === undefined) return null;
  const code = found.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  return `U+${code} only looks like a quotation mark or a space: retype it`;
}
