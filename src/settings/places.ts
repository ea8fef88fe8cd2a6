import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';

/*
  Paths in a settings file are relative to that file, wherever one stands. If only the working directory has what a path names, the
  settings are refused: either guess could start an empty broker, or one with another broker's data or certificate.
*/

export const DATA_PATH_DEFAULT = './data';

/** What a shell would have replaced: `~`, `~user`, `$NAME` and `${NAME}`. */
const SHELL_SYNTAX = /^~|(^|\/)\$[A-Za-z_]|\$\{/;

/** What a setting names: a file that is read, the directory of everything that is kept, a socket that is made. */
export type PlaceKind = 'file' | 'data' | 'socket';

/** Two folders. */
export interface Places {
  /** The folder of the settings file; null for variables and arguments, whose relative paths stay as they are. */
  readonly own: string | null;
  /** That the process was started in. */
  readonly standing: string;
}

export interface FoundPlace {
  readonly path: string;
  /** Follows the name of the setting; null: nothing is to be said. */
  readonly remark: string | null;
  /** The remark refuses the path. */
  readonly isFault?: boolean;
}

export function findPlace(text: string, kind: PlaceKind, { own, standing }: Places): FoundPlace {
  if (SHELL_SYNTAX.test(text)) return findShellPlace(text, kind, [own ?? standing, standing]);
  if (text === '' || isAbsolute(text) || own === null) return { path: text, remark: null };
  const path = resolve(own, text);
  const before = resolve(standing, text);
  if (path === before) return { path: kind === 'socket' ? text : path, remark: null }; // Sockets have short paths: it stays as it is.
  const shown = JSON.stringify(text);
  if (isThere(before, kind) && !isThere(path, kind)) {
    const missing = kind === 'data' ? 'there is no broker data in' : 'there is nothing at';
    const why = `= ${shown} exists only relative to the working directory, and ${missing} ${path}`;
    return {
      path: before, // `stop` and `status` still find the broker that runs there.
      remark: `${why}: paths in a settings file are relative to that file. Write "${before}", or "${path}" if that is meant`,
      isFault: true,
    };
  }
  if (kind === 'data' && isThere(before, kind))
    return { path, remark: `= ${shown} is ${path}, relative to the file; there is another broker's data in ${before}` };
  if (kind === 'socket') return { path, remark: `= ${shown} is ${path}, relative to the file` };
  return { path, remark: null };
}

/** `~` is the home folder, and the rest of a shell's syntax is refused. A path that exists under its literal name stays in use. */
function findShellPlace(text: string, kind: PlaceKind, folders: readonly string[]): FoundPlace {
  const shown = JSON.stringify(text);
  const literal = folders.map((folder) => resolve(folder, text)).find((path) => isThere(path, kind));
  if (literal !== undefined)
    return { path: literal, remark: isAbsolute(text) ? null : `= ${shown} is taken literally, because ${literal} exists` };
  const rest = text.slice(1);
  if (/^~(\/|$)/.test(text) && !SHELL_SYNTAX.test(rest)) return { path: join(homedir(), rest), remark: null };
  return { path: text, remark: `= ${shown}: variables and ~user are not replaced in paths; write the full path`, isFault: true };
}

/** Whether a place has what a setting of such a kind names. A directory that is empty, or has a log alone, is no broker's. */
function isThere(path: string, kind: PlaceKind): boolean {
  if (kind === 'data') return existsSync(join(path, 'metadata')) || existsSync(join(path, 'journal'));
  return existsSync(kind === 'socket' ? dirname(path) : path);
}
