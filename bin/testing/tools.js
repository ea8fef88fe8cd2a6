// @ts-check
'use strict';

/*
  Finds the tools of .ci/tools that jobs need, so that a run installs no others. A test that lacks its tool is skipped with a reason that
  .ci/allowed-skips.txt does not have, so a gap in this table fails the run. The released builds are the exception: without
  them, a cluster test starts from this build.
*/

/** A job needs a tool if its command, or a file of the tests that it imports, has this text. */
const TOOLS = {
  browser: /playwright-core|launchChromium/,
  grpc: /GRPC_PYTHON/,
  moto: /MOTO_SERVER/,
  clients: /(CONFLUENT|PYARROW|CLIENTS)_PYTHON/,
  workers: /CELERY_PYTHON|ROCKETMQ_JARS/,
  ferretdb: /FERRETDB/,
  released: /CLUSTER_OLD_BUILD/,
  older: /CLUSTER_OLDER_BUILD/,
};

/** @param {readonly import('./pool.js').Job[]} jobs @param {import('./plan.js').ImportGraph} graph @returns {string[]} */
function toolsOf(jobs, graph) {
  const tests = jobs.flatMap((job) => [...job.files, ...nestedTestsOf(job, graph)]);
  const files = new Set(tests.flatMap((test) => [...graph.reachOf(test)]));
  const texts = [
    ...jobs.map(({ command = '' }) => command),
    ...[...files].map((file) => (file.startsWith('test/') ? graph.textOf(file) : '')),
  ];
  return Object.entries(TOOLS).flatMap(([tool, mark]) => (texts.some((text) => mark.test(text)) ? [tool] : []));
}

/**
 * Returns the files that a check runs through bin/test.js.
 * @param {import('./pool.js').Job} job @param {import('./plan.js').ImportGraph} graph
 */
function nestedTestsOf({ command = '' }, graph) {
  const words = /node bin\/test\.js (.+)/.exec(command)?.[1].split(' ') ?? [];
  return graph.tests.filter((test) => words.some((word) => test.includes(word)));
}

module.exports = { toolsOf };
