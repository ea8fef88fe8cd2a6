'use strict';

/* What bin/bundle.js changes in the text of modules: where they find files, what is loaded late, and what the build works out. */

const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');

const ROOT = path.resolve(__dirname, '..');

const ALL_IMPORTS = Symbol('all imports');

/** Modules that are loaded when their first function is called: not every run needs them, and to make the schema of settings takes longer than robust-ctl has. */
const LATE = {
  'src/broker/topics/rewrite/expression.ts': ['re2js'],
  'src/launcher/ctl/command-tree.ts': ALL_IMPORTS,
  'src/ctl.ts': ['./runtime/core/data-directory/journal-check.js', './runtime/operations/operators/answers/all-answers.js'],
  'src/launcher/ctl/mqtt/subscribe.ts': ['./subscriber.js'],
  'src/launcher/run.ts': ['./background.js', './check.js', './serve.js', './status-page.js'],
  'src/runtime/main/start.ts': ['./metadata-only-node.js'],
  'src/runtime/serving/shard/bridges.ts': ['../../../connectors/mqtt/bridge.js'],
  'src/settings/auth-schema.ts': ['./auth-source-schema.js'],
  'src/settings/parse.ts': ['./contradictions.js', './schema.js', './shared-tls.js'],
};

/** Replaced as they stand. A build fails when one is not there. */
const REPLACED = {
  'src/settings/layers.ts': [
    ["import { SETTINGS_SCHEMA } from './schema.js';\n", ''],
    ["z.toJSONSchema(SETTINGS_SCHEMA, { io: 'input' })", settingsAsJson],
  ],
  // gRPC formats two stacks for each failed call, such as dialling a node that is down. bin/stacks.js would read the source map for them.
  'node_modules/@grpc/grpc-js/build/src/client.js': [['(_a = error.stack)', '(_a = null)']],
  'node_modules/@grpc/grpc-js/build/src/call.js': [['{error.stack}', '{error}']],
  // Their own way to find a binary looks for the C library by starting programs.
  'node_modules/lmdb/native.js': [['loadNAPI(dirName)', "__addon('@lmdb/lmdb')"]],
  'node_modules/msgpackr/node-index.js': [
    ["require('msgpackr-extract')", "__addon('@msgpackr-extract/msgpackr-extract')"],
    ["createRequire(import.meta.url)('msgpackr-extract')", 'null'],
  ],
};

exports.TEXTS = {
  name: 'texts',
  setup(build) {
    // Zod exports its messages in all languages, which would be in nearly every bundle. The product uses only English.
    build.onLoad({ filter: /node_modules\/zod\/v4\/locales\/index\.js$/, namespace: 'file' }, () => ({
      contents: "export { default as en } from './en.js';",
    }));
    build.onLoad({ filter: /\.ts$|node_modules\/(lmdb|msgpackr|@grpc)\/.*\.js$/, namespace: 'file' }, ({ path: file }) => {
      // node_modules may be a link to another folder, which esbuild follows.
      const place = path.relative(ROOT, file).replace(/^\.\.\/.*?node_modules\//, 'node_modules/');
      const before = fs.readFileSync(file, 'utf8');
      let text = before;
      for (const [old, wanted] of REPLACED[place] ?? []) {
        if (!text.includes(old)) throw new Error(`${place} has no longer ${old}`);
        text = text.replace(old, () => (typeof wanted === 'string' ? wanted : wanted()));
      }
      for (const late of lateImports(place, text)) text = loadedLate(place, text, late);
      // Modules find files beside them, and threads to start, by this: each has that of its own place, and not that of the bundle.
      text = text.replaceAll('import.meta.url', `__urlOf('${place.replace(/\.ts$/, '.js')}')`);
      return text === before ? undefined : { contents: text, loader: place.endsWith('.ts') ? 'ts' : 'js' };
    });
  },
};

function lateImports(place, text) {
  if (LATE[place] !== ALL_IMPORTS) return LATE[place] ?? [];
  return Array.from(text.matchAll(/^import \{[^}]*\} from '(.*)';$/gm), ([, module]) => module);
}

/**
 * `import { a, type B } from 'late'` goes, with its types, and each `a(`, `a.`, `a)` and `a,` is one of `require('late')`. Where that does not do, the module is loaded at once, as
 * it is written, and the build says so.
 */
function loadedLate(place, text, late) {
  const statement = new RegExp(`^import \\{([^}]*)\\} from '${late.replaceAll('.', '\\.')}';$`, 'm');
  const names = (statement.exec(text)?.[1] ?? '')
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '' && !name.startsWith('type '));
  let changed = text.replace(statement, '');
  for (const name of names)
    changed = changed.replace(new RegExp(`(?<![\\w.'])${name}(?=[(.),])`, 'g'), () => `(0, require('${late}').${name})`);
  // Classes may still stand there as types.
  const code = changed.replace(/\/\*[\s\S]*?\*\/|\/\/.*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`/g, '');
  const left = names.filter((name) => !/^[A-Z][a-z]/.test(name) && new RegExp(`(?<![\\w.])${name}\\b(?!:)`).test(code));
  if (names.length > 0 && left.length === 0) return changed;
  process.stderr.write(
    `${place} loads ${late} at once: bin/bundle-texts.js expects functions that are called (${left.join(', ') || 'no import'})\n`,
  );
  return text;
}

let json = '';

/** Which settings there are, as a program in JavaScript: to ask the schema each time takes longer than to read them. */
function settingsAsJson() {
  if (json === '') {
    const contents = `
      import { z } from 'zod';
      import { SETTINGS_SCHEMA } from './src/settings/schema.js';
      process.stdout.write(JSON.stringify(z.toJSONSchema(SETTINGS_SCHEMA, { io: 'input' })));`;
    const { buildSync } = require('esbuild');
    const options = { stdin: { contents, resolveDir: ROOT }, bundle: true, format: 'cjs', platform: 'node', write: false };
    const [{ text }] = buildSync(options).outputFiles;
    const run = spawnSync(process.execPath, ['-'], {
      input: text,
      encoding: 'utf8',
      maxBuffer: 2 ** 26,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    if (run.status !== 0) throw new Error('the schema of settings cannot be written as JSON');
    // Some defaults follow the cores and memory of the machine that builds. Readers show the text in `usually` instead.
    json = JSON.stringify(JSON.parse(run.stdout), (_, node) =>
      typeof node?.usually === 'string' && typeof node.default === 'number' ? { ...node, default: undefined } : node,
    );
  }
  return `JSON.parse(${JSON.stringify(json)})`;
}
