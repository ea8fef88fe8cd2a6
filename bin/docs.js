'use strict';

/* npm run docs: writes the generated pages of the manual, which test/docs/pages.ts lists. */

const { writeFileSync } = require('node:fs');
const path = require('node:path');
const { buildIfStale, DIST, ROOT } = require('./build.js');

if (!buildIfStale(false)) {
  process.stderr.write('RMQ-1007 build failed (see above).\n');
  process.exit(1);
}
import(path.join(DIST, 'test/docs/pages.js')).then(({ PAGES }) => {
  for (const page of PAGES) writeFileSync(path.join(ROOT, page.path), page.text());
});
