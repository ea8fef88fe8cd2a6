'use strict';

/* Refuses what cannot work. Written so that an old Node can still read it and say what is wrong. */

function isNodeKnown() {
  var numbers = process.versions.node.split('.').map(Number);
  return numbers[0] > 26 || (numbers[0] === 26 && numbers[1] >= 1); // 26.0 lacks `frsize` in the result of statfs.
}

function canRunBroker() {
  return process.platform === 'linux' && (process.arch === 'x64' || process.arch === 'arm64');
}

/** @param {string} cure */
function refuse(cure) {
  var found = ['Node ', process.versions.node, ', ', process.platform, ' ', process.arch].join('');
  process.stderr.write(['RMQ-1006 this platform is not supported (', found, '). ', cure, '\n'].join(''));
  process.exit(1);
}

exports.canRunBroker = canRunBroker;

/** Guards the programs that run a broker or load its addons. */
exports.refuseUnknown = function refuseUnknown() {
  var cure = 'Use Linux on x64 or arm64 with Node.js 26.1 or later.';
  if (!canRunBroker()) refuse(cure.concat(' This machine can manage a remote broker with `robust-ctl --server URL`.'));
  if (!isNodeKnown()) refuse(cure);
};

/** Guards robust-ctl, whose remote commands need only Node. */
exports.refuseOldNode = function refuseOldNode() {
  if (!isNodeKnown()) refuse('Use Node.js 26.1 or later.');
};
