// @ts-check
'use strict';

const { spawnSync } = require('node:child_process');
const { ROOT } = require('../build.js');

/** Runs git in a clone. @param {string[]} words @returns {string | null} its output, or null if it fails or is not installed. */
function git(words, root = ROOT) {
  const run = spawnSync('git', ['-c', 'core.quotePath=false', ...words], { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 });
  return run.status === 0 ? run.stdout.trim() : null;
}

module.exports = { git };
