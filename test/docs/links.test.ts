import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { parseCommandLine } from '../../src/launcher/command-line.js';
import { parseCtlLine } from '../../src/launcher/ctl/command-line.js';
import { userPages } from './code-blocks.js';
import { ROOT } from './pages.js';

/** Every page of the repository, also those for people who work on it. */
function allPages(): string[] {
  const ofFolder = (folder: string): string[] =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.md'))
      .map((name) => join(folder, name));
  const ofTests = ['test/README.md', 'test/reports.md', 'test/rehearsal/README.md', 'test/protocols/mqtt/statements/README.md'];
  return ['README.md', 'CHANGELOG.md', ...ofTests, ...['docs', 'src', 'bench'].flatMap(ofFolder)];
}

function manualPages(): string[] {
  return allPages().filter((page) => page.startsWith('docs/'));
}

/** Returns the targets of a page's links within the repository, as they are written. */
function linksOf(page: string): string[] {
  const links = readFileSync(join(ROOT, page), 'utf8').matchAll(/\]\(([^)\s]+)\)/g);
  return [...links].map(([, target]) => target).filter((target) => !/^https?:/.test(target));
}

/** As GitHub names the places of headings. */
function anchorsOf(path: string): Set<string> {
  const headings = readFileSync(path, 'utf8').matchAll(/^#+ (.*)$/gm);
  return new Set(
    [...headings].map(([, text]) =>
      text
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );
}

test('docs: every link leads to a file, and to a heading in it', () => {
  const broken: string[] = [];
  for (const page of allPages()) {
    for (const target of linksOf(page)) {
      const [file, anchor] = target.split('#');
      const path = file === '' ? join(ROOT, page) : join(ROOT, dirname(page), file);
      const isThere = existsSync(path) && (anchor === undefined || (statSync(path).isFile() && anchorsOf(path).has(anchor)));
      if (!isThere) broken.push(`${page}: ${target}`);
    }
  }
  assert.deepEqual(broken, []);
});

test('docs: the index links to every page of the manual', () => {
  const listed = new Set(['README.md', ...linksOf('docs/README.md')].map((target) => join('docs', target)));
  const missing = manualPages().filter((page) => !listed.has(page));
  assert.deepEqual(missing, []);
});

test('docs: no page of the manual sends its reader into src', () => {
  const found = manualPages().flatMap((page) => {
    const visible = readFileSync(join(ROOT, page), 'utf8').replaceAll(/<!--.*?-->/gs, '');
    return [...visible.matchAll(/\bsrc\/[\w./-]*/g)].map(([path]) => `${page}: ${path}`);
  });
  assert.deepEqual(found, []);
});

test('docs: every command that a sentence or a table names is one', () => {
  const unknown: string[] = [];
  for (const page of userPages()) {
    for (const [, program, line] of readFileSync(join(ROOT, page), 'utf8').matchAll(/`robust-(ctl|server) ([^`\n]+)`/g)) {
      const args = line.split(' ');
      const end = program === 'ctl' ? parseCtlLine(args, '') : parseCommandLine(args, '');
      if ('err' in end && /^error: unknown/m.test(end.err)) unknown.push(`${page}: robust-${program} ${line}: ${end.err}`);
    }
  }
  assert.deepEqual(unknown, []);
});

test('docs: every file that a page about the code names is there', () => {
  const files = ['src', 'test', 'bench', 'workers', 'bin', 'dashboard', 'native-bindings/src'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => `/${folder}/${name}`),
  );
  const missing = allPages().flatMap((page) =>
    [...readFileSync(join(ROOT, page), 'utf8').matchAll(/(?<![\w/.-])[\w-]+(?:\/[\w-]+)*\.(?:test\.)?ts\b/g)]
      .filter(([name]) => name !== 'kebab-case.ts' && !files.some((file) => file.endsWith(`/${name}`)))
      .map(([name]) => `${page}: ${name}`),
  );
  assert.deepEqual(missing, []);
});
