'use strict';

/*
  npm run amqp-vectors -- FOLDER: frames of a real RabbitMQ and its clients against our codecs. Builds what is stale, and goes on in
  dist/test/protocols/amqp/vectors/run.js.
*/

const path = require('node:path');
const url = require('node:url');
const { buildIfStale, ROOT } = require('./build.js');

if (!buildIfStale(false)) {
  process.stderr.write('RMQ-1007 build failed (see above).\n');
  process.exit(1);
}
import(url.pathToFileURL(path.join(ROOT, 'dist/test/protocols/amqp/vectors/run.js')).href);
