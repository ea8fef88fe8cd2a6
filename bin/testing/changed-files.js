// @ts-check
'use strict';

/* Finds the files that a change consists of. Uncommitted and new files count too. */

const { ROOT } = require('../build.js');
const { git } = require('./git.js');

/** The names that the main branch has in clones. */
const MAIN_BRANCHES = ['main', 'origin/main', 'origin/HEAD'];
/** A fresh clone has no branch to compare with, so the gate takes the commits of this period before HEAD as the change. */
const CHANGE_SECONDS = 4 * 3600;

/**
 * Lists the files that differ from where this branch left the main one. On the main branch itself, these are the files not yet pushed.
 * @returns {string[] | null} paths from the root, or null without git.
 */
function listChangedFiles() {
  const head = git(['rev-parse', 'HEAD']);
  if (head === null) return null;
  const forks = MAIN_BRANCHES.map((branch) => git(['merge-base', 'HEAD', branch])).filter((fork) => fork !== null);
  return filesChangedSince(forks.find((commit) => commit !== head) ?? head, ROOT);
}

/**
 * Finds the change that the gate looks at. A clone whose history is too short compares with its oldest commit.
 * @param {string | undefined} givenBase the value of CI_BASE.
 * @returns {{ base: string | null, files: string[] }} `base` is null without git.
 */
function changeOfGate(givenBase, root = ROOT) {
  const base = givenBase ? git(['rev-parse', '--verify', '--quiet', `${givenBase}^{commit}`], root) : defaultBase(root);
  if (givenBase && base === null) throw new Error(`CI_BASE=${givenBase} does not name a commit of this clone.`);
  return { base, files: (base === null ? null : filesChangedSince(base, root)) ?? [] };
}

/** @param {string} root */
function defaultBase(root) {
  const headSeconds = git(['log', '-1', '--format=%ct'], root);
  if (headSeconds === null) return null;
  const older = git(['rev-list', '-1', '--first-parent', `--min-age=${Number(headSeconds) - CHANGE_SECONDS}`, 'HEAD'], root);
  return older || git(['rev-list', '-1', '--first-parent', '--max-parents=0', 'HEAD'], root);
}

/** @param {string} commit @param {string} root */
function filesChangedSince(commit, root) {
  const changed = git(['diff', '--name-only', '--no-renames', commit], root);
  const added = git(['ls-files', '--others', '--exclude-standard'], root);
  if (changed === null || added === null) return null;
  return [...new Set(`${changed}\n${added}`.split('\n').filter((line) => line !== ''))].sort();
}

module.exports = { changeOfGate, listChangedFiles };
