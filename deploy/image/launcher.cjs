#!/usr/bin/node
'use strict';

/* The image has this file in /usr/bin under the name of each program, because it has neither a shell nor /usr/bin/env. */

const { signals } = require('node:os').constants;
const { basename } = require('node:path');

// The kernel ignores a signal to process 1 unless it is handled. This handler acts while the program has none of its own.
if (process.pid === 1) {
  for (const signal of ['SIGTERM', 'SIGINT']) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(process.exitCode ?? 128 + signals[signal]);
    });
  }
}

require(`/usr/lib/robustmq/bin/${basename(__filename)}`);
