// @ts-check
'use strict';

/*
  Finds the tools of .ci/tools that jobs need, so that a run installs no others. A test that lacks its tool is skipped with a reason that
  .ci/allowed-skips.txt does not have, so a gap in this table fails the run.
*/

/** A job needs a tool if its command, or a file of the tests that it imports, has this text. */
const TOOLS = {
  browser: /playwright-core|launchChromium/,
  grpc: /GRPC_PYTHON/,
  moto: /MOTO_SERVER/,
  clients: /(CONFLUENT|PYARROW|CLIENTS)_PYTHON/,
  workers: /CELERY_PYTHON|ROCKETMQ_JARS/,
  ferretdb: /FERRETDB/,
  nodes: /NODEJS_\d/,
  released: /CLUSTER_OLD_BUILD/,
  older: /CLUSTER_OLDER_BUILD/,
};

/** @param {readonly import('./pool.js').Job[]} jobs @param {import('./plan.js').ImportGraph} graph @returns {string[]} */
function toolsOf(jobs, graph) {
  const files = new Set(jobs.flatMap((job) => job.files.flatMap((file) => [...graph.reachOf(file)])));
  const texts = [
    ...jobs.map(({ command = '' }) => command),
    ...[...files].map((file) => (file.startsWith('test/') ? graph.textOf(file) : '')),
  ];
  return Object.entries(TOOLS).flatMap(([tool, mark]) => (texts.some((text) => mark.test(text)) ? [tool] : []));
}

module.exports = { toolsOf };
