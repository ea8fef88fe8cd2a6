'use strict';

/* Makes the stacks of bundled code name the lines of src. A bundle's source map is read only when a stack with a new place in it is read. */

const fs = require('node:fs');
const { SourceMap } = require('node:module');
const path = require('node:path');

const PLACES_MAX = 10_000;

/** The places in the sources that this thread has found, by `file:line:column` of a bundle. */
const places = new Map();
/** The bundles by file name. Cached code has the path under which it was compiled, and a package has moved since then. */
const bundles = new Map();

/** @param {string} file whose stacks are to name its sources. */
exports.nameSources = function nameSources(file) {
  bundles.set(path.basename(file), { file, map: null });
  Error.prepareStackTrace = stackText;
};

function stackText(error, sites) {
  let head;
  try {
    head = String(error);
  } catch {
    head = 'an error that cannot be printed';
  }
  return head + sites.map((site) => `\n    at ${siteText(site)}`).join('');
}

function siteText(site) {
  const bundle = bundles.get(path.basename(site.getFileName() ?? ''));
  if (bundle === undefined) return String(site);
  const place = `${site.getFileName()}:${site.getLineNumber()}:${site.getColumnNumber()}`;
  if (!places.has(place)) {
    if (places.size >= PLACES_MAX) places.clear();
    const { fileName, lineNumber, columnNumber } = mapOf(bundle)?.findOrigin(site.getLineNumber(), site.getColumnNumber()) ?? {};
    places.set(place, fileName === undefined ? place : `${path.join(path.dirname(bundle.file), fileName)}:${lineNumber}:${columnNumber}`);
  }
  return String(site).replace(place, () => places.get(place));
}

/** A parsed map takes tens of megabytes, so it is held only weakly. @returns null if it cannot be read; the stack then names the bundle. */
function mapOf(bundle) {
  try {
    const map = bundle.map?.deref() ?? new SourceMap(JSON.parse(require('node:zlib').gunzipSync(fs.readFileSync(`${bundle.file}.map.gz`))));
    bundle.map = new WeakRef(map);
    return map;
  } catch {
    return null;
  }
}
