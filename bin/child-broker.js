'use strict';

/* The broker that `start()` of src/library spawns. It stops when its standard input closes, which also happens if its parent is killed. */

const fs = require('node:fs');

require('./signals.js').ignoreHangUp();
require('./platform.js').refuseUnknown();

const [temporaryFolder, settingsPath] = process.argv.splice(2);
process.argv.push('start', '--foreground', settingsPath);

process.on('exit', () => fs.rmSync(temporaryFolder, { recursive: true, force: true, maxRetries: 3 }));
process.stdin.on('close', () => {
  // The server listens for the signal only while it has something to shut down.
  if (!process.emit('SIGTERM', 'parent process')) process.exit();
});
process.stdin.resume().unref();

require('./programs.js').enter('main', 'src/main.js', false, true);
