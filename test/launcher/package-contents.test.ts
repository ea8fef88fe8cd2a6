import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { z } from 'zod';
import { PRODUCT_VERSION } from '../../src/base/version.js';

/* What bin/licences.js writes about the software in the package. */

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const BUNDLES = join(ROOT, 'dist/bundle');
const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');

const COMPONENT = z.strictObject({
  type: z.enum(['application', 'library']),
  'bom-ref': z.string(),
  name: z.string(),
  version: z.string().optional(),
  purl: z.string().regex(/^pkg:(npm\/[^@]+@\d\S*|github\/[^/]+\/[^/]+)$/),
  licenses: z.tuple([z.union([z.object({ license: z.object({ id: z.string() }) }), z.object({ expression: z.string() })])]),
});
const sbom = z
  .strictObject({
    bomFormat: z.literal('CycloneDX'),
    specVersion: z.literal('1.5'),
    version: z.literal(1),
    metadata: z.object({ component: COMPONENT }),
    components: z.array(COMPONENT),
    dependencies: z.array(z.object({ ref: z.string(), dependsOn: z.array(z.string()) })),
  })
  .parse(JSON.parse(read(BUNDLES, 'sbom.cdx.json')));

test('package: the bill of materials has every package of the bundles and of the dashboard once, with its version', () => {
  const maps = readdirSync(BUNDLES).filter((file) => file.endsWith('.js.map.gz'));
  const sources: string[] = maps.flatMap((file) => JSON.parse(gunzipSync(readFileSync(join(BUNDLES, file))).toString()).sources);
  // The source maps of some packages name files that were never published.
  const published = sources.filter((source) => !source.includes('/.build-data/'));
  const folders = new Set(published.flatMap((source) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(source)?.[0] ?? []));
  assert.ok(folders.size > 50);
  for (const folder of [...folders, '../../node_modules/preact', '../../node_modules/uplot']) {
    const { name, version } = JSON.parse(read(BUNDLES, folder, 'package.json'));
    assert.equal(sbom.components.filter((part) => part.name === name && part.version === version).length, 1, folder);
  }
  const contained = sbom.dependencies.flatMap(({ dependsOn }) => dependsOn);
  assert.deepEqual(contained.sort(), sbom.components.map((part) => part['bom-ref']).sort());
});

test('package: every part has the text of each of its licences', () => {
  const phrases: Readonly<Record<string, RegExp>> = {
    MIT: /Permission is hereby granted/,
    ISC: /Permission to use, copy, modify/,
    '0BSD': /Permission to use, copy, modify/,
    'Apache-2.0': /TERMS AND CONDITIONS FOR USE/,
    'BSD-2-Clause': /Redistributions in binary form/,
    'BSD-3-Clause': /endorse or promote/,
    Zlib: /must not be misrepresented/,
    'OLDAP-2.8': /The OpenLDAP Public License/,
    'GPL-3.0-or-later WITH GCC-exception-3.1': /GCC RUNTIME LIBRARY EXCEPTION/,
  };
  const sections = read(BUNDLES, 'LICENSES.txt').split(`\n${'-'.repeat(80)}\n\n`);
  assert.equal(sections.length, sbom.components.length);
  for (const [index, { name, licenses }] of sbom.components.entries()) {
    const [given] = licenses;
    assert.ok(sections[index].startsWith(`${name} `), name);
    for (const id of ('license' in given ? given.license.id : given.expression).replace(/[()]/g, '').split(' AND ')) {
      assert.ok(id in phrases, `${name} has the licence ${id}: check that it allows bundling, and add it here`);
      assert.match(sections[index].replace(/[\s/*]+/g, ' '), phrases[id], `${name}: ${id}`);
    }
  }
});

test('package: the version is the same everywhere, and both lists are shipped', () => {
  const manifest = JSON.parse(read(ROOT, 'package.json'));
  const lock = JSON.parse(read(ROOT, 'package-lock.json'));
  const versions = [manifest.version, lock.version, lock.packages[''].version, sbom.metadata.component.version];
  assert.deepEqual(new Set(versions), new Set([PRODUCT_VERSION]));
  assert.ok(manifest.files.includes('dist/bundle'));
});

test('package: the binaries that npm installs have the versions that the bundled code expects', () => {
  const { packages } = JSON.parse(read(ROOT, 'package-lock.json'));
  const expected = ['lmdb', 'msgpackr-extract']
    .flatMap((name) => Object.entries(packages[`node_modules/${name}`].optionalDependencies))
    .filter(([name]) => /-linux-(x64|arm64)$/.test(name));
  assert.deepEqual(JSON.parse(read(ROOT, 'package.json')).optionalDependencies, Object.fromEntries(expected));
});

test('package: compiled parts have the versions that their packages state', () => {
  for (const name of ['LMDB', 'LZ4', 'zstd'])
    assert.match(sbom.components.find((part) => part.name === name)?.version ?? '', /^\d+\.\d+\.\d+$/, name);
});

test('package: every package of the lock file has a hash', () => {
  const { packages } = JSON.parse(read(ROOT, 'package-lock.json'));
  const unhashed = Object.keys(packages).filter((folder) => folder !== '' && packages[folder].integrity === undefined);
  assert.deepEqual(unhashed, [], '`npm view NAME@VERSION dist.integrity` shows the hash');
});
