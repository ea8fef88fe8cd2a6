import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/* Reads the source files of the repository, with their imports, for the house rules in tidy.test.ts. */

export interface Source {
  /** From the root: `src/base/errors.ts`. */
  readonly path: string;
  readonly text: string;
  /** The text without comments and without what is inside quotes. */
  readonly code: string;
  /** Files of ours it imports, and those of them it needs when it runs. */
  readonly imports: readonly string[];
  readonly runtimeImports: readonly string[];
  /** Files that it starts in another thread or process: no import, but they are in use. */
  readonly starts: readonly string[];
}

/** Comments, quoted text and regular expressions; the last only where an operand can begin. */
const NOT_CODE =
  /\/\*[\s\S]*?\*\/|\/\/[^\n]*|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`|(?<=[=(,:!&|?[]\s*|return\s+)\/(?![*/])(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\/[a-z]*/g;

export const ROOT: string = findRoot();

function findRoot(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, 'package.json'))) folder = dirname(folder);
  return folder;
}

export function listFiles(folder: string, ...endings: readonly string[]): string[] {
  const full = join(ROOT, folder);
  if (!existsSync(full)) return [];
  return readdirSync(full, { recursive: true, encoding: 'utf8' })
    .filter((name) => endings.some((ending) => name.endsWith(ending)))
    .map((name) => join(folder, name))
    .sort();
}

export function readSource(path: string): Source {
  const text = readFileSync(join(ROOT, path), 'utf8');
  const imports: string[] = [];
  const runtimeImports: string[] = [];
  const starts: string[] = [];
  const statements =
    /^(?:import|export)\s+(type\s+)?(?:[^'";]*?\sfrom\s+)?'(\.[^']+)';|\bimport\('(\.[^']+)'\)|new URL\('(\.[^']+\.js)', import\.meta\.url\)/gm;
  for (const match of text.matchAll(statements)) {
    const module = join(dirname(path), (match[2] ?? match[3] ?? match[4]).replace(/\.js$/, '.ts'));
    const target = existsSync(join(ROOT, `${module}x`)) ? `${module}x` : module;
    if (match[4] !== undefined) {
      starts.push(target);
      continue;
    }
    imports.push(target);
    const isTypeOnly = match[1] !== undefined || /^import\s+\{\s*(?:type\s+[^,}]+,?\s*)+\}/.test(match[0]);
    if (!isTypeOnly) runtimeImports.push(target);
  }
  return { path, text, code: text.replace(NOT_CODE, "''"), imports, runtimeImports, starts };
}
