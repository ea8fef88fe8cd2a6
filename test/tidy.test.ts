import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import { ERROR_TABLE } from '../src/base/errors.js';
import { PRODUCT_VERSION } from '../src/base/version.js';
import { loadSettings } from '../src/settings/parse.js';
import { listFiles, ROOT, readSource, type Source } from './source-files.js';

/*
  House rules that a machine can check. Each failure names the file and what to do. An exception has its reason beside it.
*/

/** Longer files are reported, because they often have more than one job. Length alone fails no test. */
const LONG_FILE_LINES = 400;

/** Files and folders that no entry reaches yet, and who will. */
const WAITING_FILES: Readonly<Record<string, string>> = {
  'src/protocols/kafka/messages/all.ts': 'tests read and write all of them',
};

/** What a room may import, beside its own files. `*ports` is any `ports.ts`; `*` is everything below the entries. */
const ROOMS: Readonly<Record<string, readonly string[]>> = {
  base: [],
  wire: ['base'],
  raft: ['base', 'wire'],
  native: ['base'],
  settings: ['base'],
  telemetry: ['base'],
  launcher: ['base', 'settings', 'telemetry', 'admin', 'clients', 'protocols/kafka', 'protocols/amqp'], // admin: the questions that robust-ctl asks; the last three: its demo.
  library: ['base', 'settings', 'launcher'],
  ring: ['base', 'native', 'telemetry'],
  transport: ['base', 'wire', 'native', 'telemetry'],
  storage: ['base', 'wire', 'native', 'telemetry'],
  journal: ['base', 'wire', 'native', 'raft', 'storage', 'telemetry'],
  metadata: ['base', 'wire', 'raft', 'storage', 'telemetry'],
  broker: ['base', 'wire', 'journal', 'telemetry', '*ports'],
  auth: ['base', 'wire', 'telemetry', 'settings', '*ports'],
  protocols: ['base', 'wire', 'telemetry', 'broker', '*ports'],
  // settings: units; storage: the object stores; clients, journal and protocols/kafka: Kafka's requests and record batches.
  connectors: ['base', 'wire', 'telemetry', 'settings', 'rules', 'storage', 'journal', 'clients', 'protocols/kafka', '*ports'],
  schemas: ['base', 'wire', 'telemetry', '*ports'],
  clients: ['base', 'wire', 'journal', 'protocols/kafka', 'protocols/rocketmq'], // journal: record batches; the protocols: their codecs.
  rules: ['base', 'wire', 'telemetry', '*ports'],
  admin: ['base', 'wire', 'telemetry', 'settings', '*ports'],
  runtime: ['*'],
  workers: ['base', 'settings', 'runtime', 'schemas'],
  dashboard: ['admin'], // Types of what it asks: nothing of the broker runs in a browser.
  main: ['base', 'settings', 'runtime', 'launcher'],
  'bench/robust-bench': ['base', 'wire', 'native', 'transport', 'settings', 'clients', 'journal', 'protocols/kafka', 'protocols/amqp'], // settings: units of its flags; the last four: codecs.
  'bench/macro': ['native', 'transport', 'bench/robust-bench'],
  'bench/micro': ['*', 'bench/robust-bench'], // Measures one function of any room.
  test: ['*', 'bench/robust-bench', 'bench/macro', 'bench/micro', 'launcher', 'main'],
};

/** The entries of these folders of src by layer, lowest first. A file imports only from its own layer and those below it. */
const LAYERS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  broker: [['core'], ['topics'], ['streams'], ['queues'], ['operator'], ['engine.ts', 'host', 'admission']],
  runtime: [['core'], ['cluster'], ['serving'], ['operations'], ['main']],
};

/** Tests of a whole broker: they mirror no room. */
const OF_THE_WHOLE = [
  'bench',
  'churn',
  'clients',
  'cluster',
  'connectors/suite',
  'durability',
  'harness',
  'protocols/line',
  'protocols/mqtt/conformance',
  'protocols/mqtt/statements',
  'rehearsal',
  'resilience',
  'simulation',
];

/** What bin/proto.js makes has the style of its generator. */
const GENERATED = ['src/metadata/grpc/generated/', 'src/protocols/rocketmq/grpc/generated/'];

const ENTRIES = [
  'src/early.ts',
  'src/main.ts',
  'src/ctl.ts',
  'src/library/start.ts',
  'dashboard/main.tsx',
  'bench/robust-bench/main.ts',
  'bench/micro/run.ts',
  'bench/micro/topic-trie-memory.ts',
];

/** The programs that bin/testing/long-parts.js starts. */
const LONG_PART_PROGRAMS = ['test/churn/run.ts', 'test/rehearsal/run.ts', 'test/interop/mosquitto-bridge/run.ts'];

/** How many files of the broker other than `ports.ts` the first protocols import. The numbers may only fall; a new protocol has none. */
const INNER_BROKER_FILES: Readonly<Record<string, number>> = { 'protocols/kafka': 18, 'protocols/mqtt': 46 };

const SOURCES: readonly Source[] = [
  ...['src', 'workers', 'bench', 'test'].flatMap((folder) => listFiles(folder, '.ts')),
  ...listFiles('dashboard', '.ts', '.tsx'),
].map(readSource);
/** Written by hand: by our rules. */
const WRITTEN = SOURCES.filter(({ path }) => !GENERATED.some((folder) => path.startsWith(folder)));
const WRITTEN_PATHS = [...WRITTEN.map(({ path }) => path), ...listFiles('native-bindings/src', '.cc', '.h')];
const BY_PATH: ReadonlyMap<string, Source> = new Map(SOURCES.map((source) => [source.path, source]));
const PRODUCT = SOURCES.filter((source) => !source.path.startsWith('test/'));

function roomOf(path: string): string {
  const parts = path.split('/');
  if (/^src\/\w+\.ts$/.test(path)) return 'main';
  if (parts[0] === 'src') return parts[1];
  return parts[0] === 'bench' ? `bench/${parts[1]}` : parts[0];
}

/** Protocols are siblings: `protocols/mqtt` does not see `protocols/kafka`. */
function houseOf(path: string): string {
  const parts = path.split('/');
  return parts[0] === 'src' && parts[1] === 'protocols' && parts.length > 3 ? `protocols/${parts[2]}` : roomOf(path);
}

function mayImport(from: string, to: string): boolean {
  if (houseOf(from) === houseOf(to)) return true;
  const allowed = ROOMS[roomOf(from)] ?? [];
  if (allowed.includes(houseOf(to)) && houseOf(to) !== 'protocols') return true;
  if (allowed.includes('*ports') && basename(to) === 'ports.ts') return true;
  return allowed.includes('*') && to.startsWith('src/') && !['main', 'launcher'].includes(roomOf(to));
}

function expectNone(found: readonly string[], rule: string): void {
  if (found.length > 0) assert.fail(`${rule}:\n  ${found.join('\n  ')}`);
}

/** Groups of files each of which leads to all others of its group (Tarjan's strongly connected components). */
function circlesAmong(imports: ReadonlyMap<string, readonly string[]>): string[][] {
  const order = new Map<string, number>();
  const open: string[] = [];
  const circles: string[][] = [];
  /** @returns the earliest file of the open ones to which this one leads. */
  const visit = (path: string): number => {
    const place = order.size;
    let earliest = place;
    order.set(path, place);
    open.push(path);
    for (const to of imports.get(path) ?? []) {
      if (!imports.has(to)) continue;
      if (!order.has(to)) earliest = Math.min(earliest, visit(to));
      else if (open.includes(to)) earliest = Math.min(earliest, order.get(to) ?? place);
    }
    if (earliest === place) {
      const circle = open.splice(open.indexOf(path));
      if (circle.length > 1) circles.push(circle);
    }
    return earliest;
  };
  for (const path of imports.keys()) if (!order.has(path)) visit(path);
  return circles;
}

function linesWith(sources: readonly Source[], pattern: RegExp): string[] {
  return sources.flatMap(({ path, code }) => (pattern.test(code) ? [`${path}: ${pattern.exec(code)?.[0].trim()}`] : []));
}

test('tidy: rooms import only what the table of rooms names', () => {
  const unknown = SOURCES.filter(({ path }) => ROOMS[roomOf(path)] === undefined).map(({ path }) => path);
  expectNone(unknown, 'a room that the table does not name');
  const found = SOURCES.flatMap(({ path, imports }) => imports.filter((to) => !mayImport(path, to)).map((to) => `${path} imports ${to}`));
  expectNone(found, 'see ROOMS in this file, and Folders in src/ARCHITECTURE.md');
});

for (const [room, layers] of Object.entries(LAYERS)) {
  test(`tidy: no layer of the ${room} imports a higher one (types included)`, () => {
    const isInside = (path: string): boolean => roomOf(path) === room;
    const layerOf = (path: string): number => layers.findIndex((entries) => entries.includes(path.split('/')[2]));
    const files = SOURCES.filter(({ path }) => isInside(path));
    const unplaced = files.map(({ path }) => path).filter((path) => layerOf(path) < 0);
    expectNone(unplaced, `put the file into one of the layers of src/${room}/README.md`);
    const found = files.flatMap(({ path, imports }) =>
      imports.filter((to) => isInside(to) && layerOf(to) > layerOf(path)).map((to) => `${path} imports ${to}`),
    );
    expectNone(found, 'move the shared part down, or let the lower layer declare a port that a higher one fills');
  });
}

test('tidy: no chain of imports leads from the queues to ShardContext', () => {
  // Following whole chains also finds aliases, and objects that expose the context as a field.
  const context = PRODUCT.find(({ code }) => /\bclass ShardContext\b/.test(code));
  const chains = new Map(listFiles('src/broker/queues', '.ts').map((path) => [path, path]));
  assert.ok(context !== undefined && chains.size > 0, 'ShardContext and the queues exist');
  const found: string[] = [];
  for (const [path, chain] of chains) {
    for (const to of BY_PATH.get(path)?.imports ?? []) {
      if (to === context.path) found.push(`${chain} -> ${to}`);
      else if (!chains.has(to)) chains.set(to, `${chain} -> ${to}`);
    }
  }
  expectNone(found, 'take ShardCore (core/shard-core.ts) or a port instead');
});

test('tidy: every imported file is there', () => {
  const found = SOURCES.flatMap(({ path, imports, starts }) =>
    [...imports, ...starts].filter((to) => !BY_PATH.has(to)).map((to) => `${path} imports ${to}`),
  );
  expectNone(found, 'there is no such file');
});

test('tidy: no files import each other in a circle (types may)', () => {
  const done = new Set<string>();
  const circles: string[] = [];
  const walk = (path: string, trail: readonly string[]): void => {
    if (trail.includes(path)) {
      circles.push([...trail.slice(trail.indexOf(path)), path].join(' -> '));
      return;
    }
    if (done.has(path)) return;
    done.add(path);
    for (const to of BY_PATH.get(path)?.runtimeImports ?? []) walk(to, [...trail, path]);
  };
  for (const { path } of SOURCES) walk(path, []);
  expectNone(circles, 'import circles');
});

test('tidy: files that need each other stand in one folder (types included)', () => {
  const files = SOURCES.filter(({ path }) => path.startsWith('src/'));
  const found = circlesAmong(new Map(files.map(({ path, imports }) => [path, imports])))
    .filter((circle) => new Set(circle.map((path) => dirname(path))).size > 1)
    .map((circle) => circle.join(', '));
  expectNone(found, 'import circles over more than one folder: give one side a type of its own, or move what both need');
});

test('tidy: a protocol reaches the broker through its ports', () => {
  const inner = new Map<string, Set<string>>();
  for (const { path, imports } of PRODUCT) {
    const house = houseOf(path);
    if (!house.startsWith('protocols/')) continue;
    const files = imports.filter((to) => roomOf(to) === 'broker' && basename(to) !== 'ports.ts');
    inner.set(house, new Set([...(inner.get(house) ?? []), ...files]));
  }
  assert.ok(inner.size > 0, 'there are protocols');
  const found = [...inner]
    .filter(([house, files]) => files.size !== (INNER_BROKER_FILES[house] ?? 0))
    .map(([house, files]) => `${house} imports ${files.size} files, and INNER_BROKER_FILES has ${INNER_BROKER_FILES[house] ?? 0}`);
  expectNone(found, 'import only ports.ts files of the broker, and lower the number when it falls');
});

test('tidy: tests start brokers with three shards, or say why not', () => {
  const fewer = /runtime\.shards=[12]\b|runtime: \{ shards: [12]\b|settings(?:For|WithAllPorts)\([^,()]+, [12]\b|\bSHARDS = [12];/;
  const found = SOURCES.filter(({ path }) => path.startsWith('test/')).flatMap(({ path, text }) => {
    const lines = text.split('\n');
    const hasReason = (at: number): boolean => /(?:\/\/|\/\*\*) (?:One shard|Two shards): /.test(`${lines[at - 1]} ${lines[at]}`);
    return lines.flatMap((line, at) => (fewer.test(line) && !hasReason(at) ? [`${path}:${at + 1}`] : []));
  });
  expectNone(found, 'use three shards, or write "// One shard: <reason>" or "// Two shards: <reason>" on that line or above it');
});

test('tidy: shared test brokers turn no default off, or say why', () => {
  const { settings } = loadSettings({ configPath: null, environment: {}, assignments: [] });
  const defaultOf = (path: string): unknown => path.split('.').reduce<unknown>((table, key) => Reflect.get(Object(table), key), settings);
  // Listeners that a test does not use only cost time, and port 0 is a free one.
  const isOfListener = (path: string): boolean => /\.(port|enabled)$/.test(path) && defaultOf(path.replace(/\w+$/, 'port')) !== undefined;
  const turnsOff = (line: string): boolean =>
    line.matchAll(/['`]([\w.]+)=(?:false|0[a-z]*)['`]/gi).some(([, path]) => Number(defaultOf(path)) > 0 && !isOfListener(path));
  const files = SOURCES.filter(({ path }) => path.startsWith('test/')).map(({ path, text }) => ({ path, lines: text.split('\n') }));
  // A constant for such an assignment needs the reason wherever it is used.
  const nameOf = (line: string): string[] => (turnsOff(line) ? (/^export const (\w+) = '/.exec(line)?.slice(1) ?? []) : []);
  const names = files.flatMap(({ lines }) => lines.flatMap(nameOf));
  const found = files.flatMap(({ path, lines }) =>
    lines.flatMap((line, at) => {
      if (/^(import |export const \w+ = ')/.test(line) || /\/\/ Default off: \S/.test(`${lines[at - 1]} ${line}`)) return [];
      const isShared = !path.endsWith('.test.ts');
      return (isShared && turnsOff(line)) || names.some((name) => line.includes(name)) ? [`${path}:${at + 1}`] : [];
    }),
  );
  expectNone(found, 'keep the default, or write "// Default off: <reason>" on that line or above it');
});

test('tidy: every file is reached from an entry', () => {
  const reached = new Set<string>();
  const walk = (path: string): void => {
    if (reached.has(path)) return;
    reached.add(path);
    const source = BY_PATH.get(path);
    for (const to of [...(source?.imports ?? []), ...(source?.starts ?? [])]) walk(to);
  };
  const isEntry = (path: string): boolean => ENTRIES.includes(path) || path.startsWith('workers/') || path.startsWith('bench/macro/');
  for (const { path } of PRODUCT) if (isEntry(path)) walk(path);
  const isWaiting = (path: string): boolean =>
    Object.keys(WAITING_FILES).some((waiting) => path === waiting || (waiting.endsWith('/') && path.startsWith(waiting)));
  const dead = PRODUCT.map(({ path }) => path).filter((path) => !reached.has(path) && !isWaiting(path));
  expectNone(dead, 'dead files: import, delete, or list as waiting with the reason');
  expectNone(
    Object.keys(WAITING_FILES).filter((waiting) =>
      [...reached].some((path) => path === waiting || (waiting.endsWith('/') && path.startsWith(waiting))),
    ),
    'no longer waiting: take it off the list',
  );
  for (const { path } of SOURCES) if (path.endsWith('.test.ts') || LONG_PART_PROGRAMS.includes(path)) walk(path);
  expectNone(
    SOURCES.map(({ path }) => path).filter((path) => path.startsWith('test/') && !reached.has(path)),
    'no test uses it',
  );
});

test('tidy: file names are kebab-case, and none is index.ts', () => {
  const isOdd = (path: string): boolean => !/^[a-z0-9]+(-[a-z0-9]+)*((\.slow)?\.test)?\.(tsx?|cc|h)$/.test(basename(path));
  expectNone(WRITTEN_PATHS.filter(isOdd), 'file names are kebab-case');
  const indexes = WRITTEN_PATHS.filter((path) => basename(path) === 'index.ts');
  expectNone(indexes, 'name the file after its job');
});

test(`tidy: reports the files with more than ${LONG_FILE_LINES} lines`, (t) => {
  for (const path of WRITTEN_PATHS) {
    const lines = readFileSync(join(ROOT, path), 'utf8').split('\n').length - 1;
    if (lines > LONG_FILE_LINES) t.diagnostic(`${path} has ${lines} lines; split it if it has more than one job`);
  }
});

test('tidy: the language is used as agreed', () => {
  expectNone(linesWith(WRITTEN, /(?::\s*any\b|\bas any\b|<any\b|\bany\[\]|,\s*any>).*/), 'no `any`: parse unknown where it enters');
  expectNone(linesWith(WRITTEN, /^\s*(?:export\s+)?(?:const\s+)?enum\s.*/m), 'no enum: an `as const` object or a union');
  expectNone(linesWith(WRITTEN, /^export default.*/m), 'no default export');
  expectNone(linesWith(WRITTEN, /^export (?:\*|\{[^}]*\}) from.*/m), 'no barrels');
  expectNone(linesWith(WRITTEN, /\bcatch\s*(?:\([^)]*\))?\s*\{\s*\}/), 'no empty catch: say why nothing is to be done');
  expectNone(linesWith(PRODUCT, /^import \{ z \}/m), 'use `import * as z`, which lets the bundler leave out unused parts of zod');
  expectNone(linesWith(PRODUCT, /\bconsole\.\w+/), 'no console: use the Logger, or write to standard output');
});

test('tidy: environment and files enter through one door, and nothing knows our machines', () => {
  const others = PRODUCT.filter(({ path }) => path !== 'src/settings/parse.ts');
  expectNone(linesWith(others, /\bprocess\.env\b/), 'only settings/parse.ts reads the environment');
  const absolute = /['"`](\/(?:tmp|work|home|usr|var|root|opt|mnt)\/[^'"`]*)['"`]/;
  const found = SOURCES.flatMap(({ path, text }) => (absolute.test(text) ? [`${path}: ${absolute.exec(text)?.[1]}`] : []));
  expectNone(found, 'no absolute paths');
});

test('tidy: nothing is left for later in the text, and nothing is silenced without a reason', () => {
  const marker = /\b(?:T[O]DO|F[I]XME|X{3})\b/; // Written so that it does not find itself.
  expectNone(
    SOURCES.filter(({ text }) => marker.test(text)).map(({ path }) => path),
    'open an issue instead',
  );
  const silenced = /@ts-(?:ignore|nocheck|expect-error)(?!\S*:? \S)|biome-ignore [\w/]+\s*$/m;
  expectNone(
    SOURCES.filter(({ text }) => silenced.test(text)).map(({ path }) => path),
    'say why',
  );
});

test('tidy: dependencies are pinned exactly, and the version is one', () => {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  assert.equal(manifest.version, PRODUCT_VERSION, 'package.json and base/version.ts');
  const all = Object.entries<string>({ ...manifest.dependencies, ...manifest.devDependencies, ...manifest.optionalDependencies });
  const loose = all
    .filter(([, version]) => !/^(?:npm:[\w./@-]+@)?\d+\.\d+\.\d+(?:-[\w.]+)?$/.test(version))
    .map(([name, version]) => `${name}@${version}`);
  expectNone(loose, 'pin it');
});

test('tidy: every property test is awaited', () => {
  const unawaited = WRITTEN.filter(({ text }) => /(?<!await )fc\.assert\(/.test(text)).map(({ path }) => path);
  expectNone(unawaited, 'the test would pass before its property is checked');
});

test('tidy: the lock file installs alike everywhere', () => {
  interface Locked {
    readonly optionalDependencies?: Readonly<Record<string, string>>;
  }
  const packages: Readonly<Record<string, Locked>> = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')).packages;
  const missing = Object.values(packages)
    .flatMap((locked) => Object.keys(locked.optionalDependencies ?? {}))
    .filter((name) => packages[`node_modules/${name}`] === undefined);
  expectNone(missing, '`npm ci` refuses a lock file without these; see Dependencies in src/CONTRIBUTING.md');
});

test('tidy: docs/errors.md and the table of errors have the same codes, and no other is used', () => {
  const codes = Object.keys(ERROR_TABLE).sort();
  const page = readFileSync(join(ROOT, 'docs/errors.md'), 'utf8');
  const rows = [...page.matchAll(/^\| (RMQ-\d{4}) \| ([^|]+) \|/gm)];
  assert.deepEqual(rows.map(([, code]) => code).sort(), codes);
  for (const [, code, title] of rows) {
    const entry = Object.entries(ERROR_TABLE).find(([known]) => known === code);
    assert.equal(title, entry?.[1].title, code);
  }
  const used = PRODUCT.flatMap(({ path, text }) => [...text.matchAll(/RMQ-\d{4}/g)].map(([code]) => ({ path, code })));
  expectNone(
    used.filter(({ code }) => !codes.includes(code)).map(({ path, code }) => `${path}: ${code}`),
    'no such code in base/errors.ts',
  );
});

test('tidy: tests mirror the tree', () => {
  const found = SOURCES.map(({ path }) => path)
    .filter((path) => path.startsWith('test/') && path.endsWith('.test.ts') && path.split('/').length > 2)
    .map((path) => dirname(relative('test', path)))
    .filter((folder) => !OF_THE_WHOLE.some((whole) => folder === whole || folder.startsWith(`${whole}/`)))
    .filter((folder) => !existsSync(join(ROOT, 'src', folder)) && !existsSync(join(ROOT, folder)));
  expectNone([...new Set(found)], 'test/<room> without a src/<room>');
});

test("tidy: the gate's tables cover every folder and every slow job, and name no job that is gone", () => {
  const load = (file: string) => createRequire(import.meta.url)(join(ROOT, 'bin/testing', file));
  const { AREAS, jobsOfFile } = load('areas.js');
  const { ALWAYS } = load('gate.js');
  const checks: string[] = load('ci-checks.js')
    .listChecks()
    .map(({ name }: { name: string }) => name);
  const jobs = [...SOURCES.map(({ path }) => path).filter((path) => path.endsWith('.slow.test.ts')), ...checks];
  const folders = new Map(PRODUCT.map(({ path }) => [dirname(path), path]));
  const files = [...folders.values(), ...Object.keys(AREAS), 'docs/README.md', 'examples/README.md'];
  const concerned = new Map(files.map((file) => [file, Object.values<string[]>(jobsOfFile(file, jobs)).flat()]));
  expectNone(
    files.filter((file) => concerned.get(file)?.length === 0),
    'no slow job covers it; add its folder to bin/testing/areas.js',
  );
  const reached = new Set([...concerned.values()].flat());
  const unreached = jobs.filter((job) => !reached.has(job) && !ALWAYS.some((start: string) => job.startsWith(start)));
  expectNone(unreached, 'no change of the product selects this job; add it to bin/testing/areas.js');
  const starts: string[] = [...Object.values<string[]>(AREAS).flat(), ...ALWAYS];
  const gone = starts.filter((start) => ![...jobs, 'npm test', 'failed seed '].some((job) => job.startsWith(start)));
  expectNone(gone, 'bin/testing/areas.js or gate.js names a job that does not exist');
});
