import type { RemoteStatus, StoreRow } from '../../admin/questions/remote-storage.js';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import { sections } from './answer-text.js';
import { bytesText, columns, counted, durationText, facts, numberText, printable } from './columns.js';

/** The page of `robust-ctl storage status`. */
export function storageStatusText(status: RemoteStatus): string {
  const { nodes, objects, expiredObjects } = status;
  if (nodes.length === 0) return 'there is no remote store; set storage.remote.url to have one\n';
  const summary = facts([
    ['Store', [...new Set(nodes.map(({ url }) => url).filter((url) => url !== ''))].join(', ')],
    ['Objects', `${numberText(objects)}${expiredObjects === 0 ? '' : `, and ${numberText(expiredObjects)} expired`}`],
    ['Local', bytesText(status.localBytes)],
    ['Remote', bytesText(status.remoteBytes)],
    ['Upload lag', status.lagBytes === 0 ? 'none' : `${bytesText(status.lagBytes)}, the oldest record for ${durationText(status.lagMs)}`],
    ['Checkpoint', checkpointText(status)],
  ]);
  const checkpointFaults = status.checkpoint?.fault ? [`a checkpoint failed: ${status.checkpoint.fault}`] : [];
  const problems = [...problemsOf(status), ...checkpointFaults].map((problem) => `problem: ${printable(problem)}\n`);
  return sections(summary, nodesText(nodes), streamsText(status), problems.join(''));
}

function checkpointText({ checkpoint, streamCount }: RemoteStatus): string {
  if (checkpoint === undefined) return 'off';
  if (streamCount === 0) return 'not needed';
  return checkpoint.ageMs === null ? 'none since the last start or change of leader' : `${durationText(checkpoint.ageMs)} old`;
}

export function problemsOf({ nodes, uploadFaults }: RemoteStatus): string[] {
  const ofNodes = nodes.flatMap(({ node, url, fault, badObjects }) => {
    const problems = [
      ...(url === '' ? ['storage.remote.url is not set'] : []),
      ...(fault === null ? [] : [fault]),
      ...badObjects.map((object) => `the object ${object.name} is ${object.fault}`),
    ];
    return problems.map((problem) => (node === undefined ? problem : `node ${node}: ${problem}`));
  });
  return [...ofNodes, ...uploadFaults.map((fault) => `an upload failed: ${fault}`)];
}

function nodesText(nodes: readonly StoreRow[]): string {
  const hasNames = nodes.some(({ node }) => node !== undefined);
  const rows = nodes.map(({ node = '', state, requests, failures, bytesUp, bytesDown, cacheBytes, cacheHits, cacheMisses }) => {
    const { put = 0, get = 0 } = requests;
    const others = Object.values(requests).reduce((sum, count) => sum + count, 0) - put - get;
    const loads = cacheHits + cacheMisses;
    return [
      ...(hasNames ? [node] : []),
      state,
      ...[put, get, others, failures].map(numberText),
      ...[bytesUp, bytesDown, cacheBytes].map(bytesText),
      loads === 0 ? '-' : `${Math.round((100 * cacheHits) / loads)}%`,
    ];
  });
  return columns(
    [...(hasNames ? ['NODE'] : []), 'STATE', '>PUTS', '>GETS', '>OTHER', '>FAILED', '>SENT', '>RECEIVED', '>CACHE', '>HIT RATE'],
    rows,
  );
}

function streamsText({ streams, streamCount }: RemoteStatus): string {
  if (streams.length === 0) return 'no stream is tiered\n';
  const hasTenants = streams.some(({ tenant }) => tenant !== DEFAULT_TENANT);
  const rows = streams.map(({ tenant, name, tier, localBytes, remoteBytes, lagBytes, lagMs }) => [
    ...(hasTenants ? [tenant] : []),
    name,
    tier,
    ...[localBytes, remoteBytes, lagBytes].map(bytesText),
    lagBytes === 0 ? '-' : durationText(lagMs),
  ]);
  const table = columns([...(hasTenants ? ['TENANT'] : []), 'STREAM', 'TIER', '>LOCAL', '>REMOTE', '>UPLOAD LAG', '>OLDEST'], rows);
  return streamCount > streams.length ? `${table}and ${counted(streamCount - streams.length, 'more stream')}\n` : table;
}
