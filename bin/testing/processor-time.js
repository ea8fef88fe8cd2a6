// @ts-check
'use strict';

const fs = require('node:fs');

/** Returns the processor time of all child processes that have ended, including that of their own children. */
function childrenCpuMs() {
  const stat = fs.readFileSync('/proc/self/stat', 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[13]) + Number(fields[14])) * 10; // cutime and cstime in hundredths of a second, proc(5).
}

module.exports = { childrenCpuMs };
