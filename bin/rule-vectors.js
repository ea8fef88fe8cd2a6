'use strict';

/*
  npm run rule-vectors -- FOLDER: runs the examples in a clone of emqx/emqx-docs through our rules. Builds what is stale, and goes on in
  dist/test/rules/vectors/run.js.
*/

const path = require('node:path');
const url = require('node:url');
const { buildIfStale, ROOT } = require('./build.js');

if (!buildIfStale(false)) {
  process.stderr.write('RMQ-1007 build failed (see above).\n');
  process.exit(1);
}
import(url.pathToFileURL(path.join(ROOT, 'dist/test/rules/vectors/run.js')).href);
