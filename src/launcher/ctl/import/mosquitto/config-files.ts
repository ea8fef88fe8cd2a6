import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve } from 'node:path';
import { isReadable } from '../../../../base/file-text.js';
import { encodingError, inputError, isDirectory, namesIn, readText } from '../input-files.js';
import type { ImportPlan } from '../plan.js';

/** A line of mosquitto.conf or of an ACL file: a keyword and the rest. */
export interface Line {
  readonly where: string;
  /** The first word, in lower case. */
  readonly key: string;
  readonly value: string;
  /** The whole line, without the blanks around it. */
  readonly text: string;
}

/** The directories in which Mosquitto's packages and its image keep the configuration. */
const USUAL_DIRECTORY = /^(?:.*\/etc\/mosquitto|\/mosquitto\/config)\//;
/** Characters that look like a space or like nothing, which Mosquitto takes as part of a word. */
const FALSE_SPACE = /[^\S \t]|[\u200b\u2060]/;

/** Finds and reads the files of a configuration, which may be a copy from another machine or a volume of a container. */
export class ConfigFiles {
  readonly mainFile: string;
  readonly #directory: string;
  readonly #plan: ImportPlan;
  readonly #located = new Map<Line, string>();

  constructor(path: string, plan: ImportPlan) {
    this.mainFile = isDirectory(path) ? resolve(path, 'mosquitto.conf') : resolve(path);
    this.#directory = dirname(this.mainFile);
    this.#plan = plan;
  }

  shown(path: string): string {
    const below = relative(this.#directory, path);
    return below.startsWith('..') ? path : below;
  }

  /** Returns the absolute path of the file that an option names, and reports it if that is not the written path. */
  locate(line: Line): string {
    const path = this.#located.get(line) ?? this.#search(line);
    this.#located.set(line, path);
    return path;
  }

  #search({ where, key, value }: Line): string {
    const written = resolve(this.#directory, value);
    const parts = value.split(/[\\/]/).filter((part) => part !== '');
    const tails = parts.map((_, at) => resolve(this.#directory, ...parts.slice(at)));
    // A copy of the usual directory takes precedence over the files of a Mosquitto on this machine.
    const copied = isAbsolute(value) ? resolve(this.#directory, value.replace(USUAL_DIRECTORY, '')) : written;
    const found = [copied, written, ...tails].find((path) => existsSync(path)) ?? written;
    if (found !== written) this.#plan.note('differs', where, `${key} ${value} is read from ${found}`);
    else if (found !== copied && existsSync(found))
      this.#plan.note('differs', where, `${key} ${value} is not in ${this.#directory}, and is read from this machine`);
    return found;
  }

  /** Locates a file that the broker opens later, such as a certificate. */
  reference(line: Line | undefined): string | undefined {
    if (line === undefined) return undefined;
    const path = this.locate(line);
    if (existsSync(path)) this.#plan.note('maps', line.where, `${line.key} stays at ${path}, where the broker must be able to read it`);
    else this.#plan.note('differs', line.where, `${line.key} ${path} was not found; the broker needs it when it starts`);
    return path;
  }

  /** Returns the files of an include_dir in Mosquitto's order: A, a, B, b. */
  included(line: Line): string[] {
    const directory = this.locate(line);
    const keyOf = (name: string): string => name.replace(/./g, (letter) => letter.toUpperCase() + letter);
    return namesIn(directory)
      .filter((name) => /.\.conf$/.test(name))
      .sort((left, right) => (keyOf(left) < keyOf(right) ? -1 : 1))
      .map((name) => join(directory, name));
  }

  linesOf(path: string): Line[] {
    const shown = this.shown(path);
    return readText(path)
      .split('\n')
      .flatMap((written, index) => {
        const text = written.trim();
        if (text === '' || text.startsWith('#')) return [];
        const where = `${shown}:${index + 1}`;
        if (!isReadable(text)) throw encodingError(where);
        const [key, value] = splitWord(text);
        refuseFalseSpace(where, key + value.slice(0, 1) + text.slice(-1) + written.slice(written.trimEnd().length));
        return [{ where, key: key.toLowerCase(), value, text }];
      });
  }
}

export function splitWord(text: string): [first: string, rest: string] {
  const gap = /[ \t]+/.exec(text);
  return gap === null ? [text, ''] : [text.slice(0, gap.index), text.slice(gap.index + gap[0].length)];
}

export function refuseFalseSpace(where: string, text: string): void {
  const code = FALSE_SPACE.exec(text)?.[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  if (code !== undefined) throw inputError(where, `U+${code} is an invisible character, not a plain space`, 'Retype the line');
}
