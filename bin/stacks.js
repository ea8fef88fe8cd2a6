'use strict';

/*
  Stacks of bundled code name lines of src. The map of a bundle is read when somebody reads such a stack, and let go of: it has some megabytes, and
  reading all of it takes some milliseconds. What was found is remembered.

  Mappings, as in https://tc39.es/ecma426: lines are parted by `;`, places in them by `,`; a place is up to five numbers in base 64, each the difference
  to the one before: column | source | line | column there | name. The first begins at 0 in each line.
*/

const fs = require('node:fs');
const path = require('node:path');

/** A place is a line of text. Beyond that all is forgotten. */
const PLACES_MAX = 10_000;
const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const DIGITS = new Uint8Array(128);
for (const [value, digit] of [...BASE64].entries()) DIGITS[digit.charCodeAt(0)] = value;

/** Of this thread, by `file:line:column` of a bundle. */
const places = new Map();
/** Their files by name. Cached code has the path under which it was compiled, and a package has moved since then. */
const bundles = new Map();

/** @param {string} file whose stacks are to name its sources. */
exports.nameSources = function nameSources(file) {
  bundles.set(path.basename(file), file);
  Error.prepareStackTrace = stackText;
};

function stackText(error, sites) {
  let head;
  try {
    head = String(error);
  } catch {
    head = 'an error that cannot be printed';
  }
  const unknown = sites.filter((site) => bundles.has(path.basename(site.getFileName() ?? '')) && !places.has(placeOf(site)));
  for (const file of new Set(unknown.map((site) => site.getFileName()))) {
    if (places.size > PLACES_MAX) places.clear();
    find(
      bundles.get(path.basename(file)),
      unknown.filter((site) => site.getFileName() === file),
    );
  }
  const lines = sites.map((site) => {
    const place = placeOf(site);
    return `\n    at ${String(site).replace(place, places.get(place) ?? place)}`;
  });
  return head + lines.join('');
}

function placeOf(site) {
  return `${site.getFileName()}:${site.getLineNumber()}:${site.getColumnNumber()}`;
}

function find(file, sites) {
  let map;
  try {
    const { gunzipSync } = require('node:zlib');
    map = JSON.parse(gunzipSync(fs.readFileSync(`${file}.map.gz`), { chunkSize: 2 ** 20 }).toString('latin1'));
  } catch {
    return; // Without it the stack names the bundle.
  }
  const wanted = sites
    .map((site) => ({ place: placeOf(site), line: site.getLineNumber() - 1, column: site.getColumnNumber() - 1 }))
    .sort((a, b) => a.line - b.line || a.column - b.column);
  // Code that the bundler added has no source. Remembering that too avoids reading the map for each stack that contains it.
  for (const { place } of wanted) places.set(place, place);
  const { mappings, sources } = map;
  const state = [0, 0, 0, 0, 0];
  const nameOf = ([, source, there, column]) => `${path.join(path.dirname(file), sources[source])}:${there + 1}:${column + 1}`;
  let isPlaced = false;
  let line = 0;
  let next = 0;
  for (let at = 0; at < mappings.length && next < wanted.length;) {
    const code = mappings.charCodeAt(at);
    if (code === 0x3b) {
      if (wanted[next].line === line) next = settle(wanted, next, line, Number.POSITIVE_INFINITY, isPlaced ? nameOf(state) : null);
      line += 1;
      state[0] = 0;
      isPlaced = false;
      at += 1;
    } else if (code === 0x2c) {
      at += 1;
    } else {
      const isNear = isPlaced && wanted[next].line === line;
      const before = isNear ? nameOf(state) : null;
      at = readPlace(mappings, at, state);
      if (isNear) next = settle(wanted, next, line, state[0], before);
      isPlaced = true;
    }
  }
}

/** Whoever stands before this column belongs to the place before. */
function settle(wanted, from, line, column, place) {
  let next = from;
  while (next < wanted.length && wanted[next].line === line && wanted[next].column < column) {
    if (place !== null) places.set(wanted[next].place, place);
    next += 1;
  }
  return next;
}

/** @returns {number} where the place ends. */
function readPlace(mappings, from, state) {
  let at = from;
  for (let field = 0; at < mappings.length; field += 1) {
    const code = mappings.charCodeAt(at);
    if (code === 0x2c || code === 0x3b) break;
    let value = 0;
    let shift = 0;
    let digit;
    do {
      digit = DIGITS[mappings.charCodeAt(at)];
      value += (digit & 31) * 2 ** shift;
      shift += 5;
      at += 1;
    } while (digit & 32);
    state[field] += value % 2 === 1 ? -(value - 1) / 2 : value / 2;
  }
  return at;
}

exports.BASE64 = BASE64;
exports.readPlace = readPlace;
