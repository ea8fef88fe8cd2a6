'use strict';

/*
  Writes what the package contains of other people's software, beside the bundles:

    LICENSES.txt     the licence text of each part
    sbom.cdx.json    the same parts as CycloneDX 1.5, for audit tools: `npm audit` does not see what is bundled

  npm packages are found from the inputs of the bundles. third-party/parts.json adds the texts that packages lack, and the libraries that are
  compiled into binaries and WebAssembly.
*/

const fs = require('node:fs');
const path = require('node:path');

const ROOT = path.resolve(__dirname, '..');
const THIRD_PARTY = path.join(__dirname, 'third-party');
/** Packages that are in binaries instead of a bundle. */
const NATIVE_PACKAGES = ['node_modules/node-api-headers', 'node_modules/node-addon-api', 'node_modules/msgpackr-extract'];

/** @typedef {{ name: string, version?: string, license: string, purl: string, within: string, text: string }} Part */

/** Throws if a part has no licence text. @param {string} folder to write to. @param {string[]} inputs files of the bundles, from the root. */
exports.writeLicences = function writeLicences(folder, inputs) {
  const product = readJson(path.join(ROOT, 'package.json'));
  const parts = partsOf(product, inputs);
  const lacking = parts.filter(({ license, text }) => typeof license !== 'string' || text === '').map(({ name }) => name);
  if (lacking.length > 0) throw new Error(`no licence text of ${lacking.join(', ')}: add it to bin/third-party/parts.json`);
  const sections = parts.map(
    ({ name, version, license, within, text }) => `${name} ${version ?? `in ${within}`} (${license})\n\n${text}\n`,
  );
  fs.writeFileSync(path.join(folder, 'LICENSES.txt'), sections.join(`\n${'-'.repeat(80)}\n\n`));
  fs.writeFileSync(path.join(folder, 'sbom.cdx.json'), `${JSON.stringify(cycloneDx(product, parts), null, 2)}\n`);
};

/** @returns {Part[]} */
function partsOf(product, inputs) {
  const { missingTexts, compiledParts } = readJson(path.join(THIRD_PARTY, 'parts.json'));
  const bundled = inputs.flatMap((input) => /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(input)?.[1] ?? []);
  const byPurl = new Map();
  for (const folder of [...new Set([...bundled, ...NATIVE_PACKAGES])].sort()) {
    const place = path.join(ROOT, folder);
    const { name, version, license } = readJson(path.join(place, 'package.json'));
    const own = fs.readdirSync(place).filter((file) => /^(licen[cs]e|copying|notice)/i.test(file));
    const text = textOf([...own.map((file) => path.join(place, file)), ...(missingTexts[name]?.texts ?? [])], missingTexts[name]?.notice);
    const purl = npmPurl(name, version);
    byPurl.set(purl, { name, version, license: license?.type ?? license, purl, within: product.name, text });
  }
  const packages = [...byPurl.values()];
  const hosts = new Set([product.name, ...packages.map(({ name }) => name)]);
  const compiled = compiledParts
    .filter(({ within }) => hosts.has(within))
    .map(({ name, license, within, github, versionFrom, tagPrefix, texts, notice }) => {
      const version = versionFrom === undefined ? undefined : versionIn(versionFrom);
      const tag = tagPrefix === undefined ? '' : `@${tagPrefix}${version}`;
      return { name, version, license, within, purl: `pkg:github/${github.toLowerCase()}${tag}`, text: textOf(texts, notice) };
    });
  return [...packages, ...compiled];
}

/** It has no timestamp and no serial number, so that equal sources give an equal file. @param {Part[]} parts */
function cycloneDx(product, parts) {
  const root = { name: product.name, version: product.version, license: product.license, purl: npmPurl(product.name, product.version) };
  const componentOf = ({ name, version, license, purl }, type) => ({
    type,
    'bom-ref': purl,
    name,
    version,
    purl,
    licenses: [/^[\w.+-]+$/.test(license) ? { license: { id: license } } : { expression: license }],
  });
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: componentOf(root, 'application') },
    components: parts.map((part) => componentOf(part, 'library')),
    dependencies: [root, ...parts]
      .map(({ name, purl }) => ({ ref: purl, dependsOn: parts.filter(({ within }) => within === name).map((part) => part.purl) }))
      .filter(({ dependsOn }) => dependsOn.length > 0),
  };
}

/** Reads the version of a compiled part from its package, so that it follows updates. The matches of the pattern are joined with dots. */
function versionIn({ file, pattern }) {
  const version = [...textOf([file]).matchAll(new RegExp(pattern, 'g'))].map((match) => match[1]).join('.');
  if (!/^\d+\.\d+\.\d+$/.test(version)) throw new Error(`no version in ${file}: correct its pattern in bin/third-party/parts.json`);
  return version;
}

function npmPurl(name, version) {
  return `pkg:npm/${name.replace('@', '%40')}@${version}`;
}

/** @param {string[]} files absolute, or relative to third-party. */
function textOf(files, notice = '') {
  const texts = files.map((file) => fs.readFileSync(path.resolve(THIRD_PARTY, file), 'utf8').trim());
  return [notice, ...texts].join('\n\n').trim();
}

function readJson(file) {
  return JSON.parse(fs.readFileSync(file, 'utf8'));
}
