import { randomUUID } from 'node:crypto';
import {
  type Collection,
  type DryRunAsk,
  type ObjectProblem,
  type Probed,
  type ProbeRow,
  STORAGE_EVICT,
  STORAGE_GC,
  STORAGE_PROBE,
  STORAGE_UPLOAD,
  STORAGE_VERIFY,
  type StepAsk,
  type StreamScope,
  type Verified,
} from '../../../../admin/questions/remote-storage.js';
import { BrokerError } from '../../../../base/errors.js';
import type { StreamId } from '../../../../journal/ports.js';
import { ObjectError, type StoredObject } from '../../../../storage/objects/ports.js';
import { jobsByOwner } from '../../../core/threads/long-jobs.js';
import type { NodeStorage } from '../../../serving/storage/storage-supervisor.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { streamOfScope } from './remote-status-answers.js';

/*
  Probe, upload, eviction, verification and collection. The `next` of long work is the random name of its job, so that a new command never
  gets the result of an earlier one. A verification adds a colon and the name of the last object that it has checked.
*/

/** Objects that one step verifies, and how many of them at the same time. */
const VERIFY_STEP_OBJECTS = 16;
const VERIFY_CONCURRENCY = 4;

const probesOf = jobsByOwner<readonly ProbeRow[]>();
const verificationsOf = jobsByOwner<Verified>();

/** @throws BrokerError RMQ-1023. */
function storageOf({ storage }: AskedNode): NodeStorage {
  if (storage !== null) return storage;
  throw new BrokerError('RMQ-1023', '(this node has no remote store)', { cure: 'Set storage.remote.url and restart the node' });
}

async function probeAll(node: AskedNode, { after }: StepAsk): Promise<Probed> {
  storageOf(node);
  const ask = { after: after || randomUUID() };
  const [own, { bodies, silent }] = await Promise.all([probeOwn(node, ask), node.others.askAll(STORAGE_PROBE, ask)]);
  const all = [own, ...bodies.map(([, body]) => body)];
  return { checks: all.flatMap(({ checks }) => checks), next: all.every(({ next }) => next === null) ? null : ask.after, silent };
}

async function probeOwn(node: AskedNode, { after }: StepAsk): Promise<Probed> {
  const failed = (detail: string): ProbeRow[] => [{ check: 'open', outcome: 'failed', detail, milliseconds: 0 }];
  const checks = await probesOf(node).poll(after, async () => {
    try {
      return (await node.storage?.probe()) ?? failed('The node has no storage.remote.url.');
    } catch (error) {
      if (error instanceof ObjectError) return failed(error.message);
      throw error;
    }
  });
  return {
    checks: (checks ?? []).map((row) => ({ ...node.shards.ownNodeField, ...row })),
    next: checks === null ? after : null,
    silent: [],
  };
}

async function verify(node: AskedNode, ask: StreamScope & StepAsk): Promise<Verified> {
  const storage = storageOf(node);
  const stream = streamOfScope(node, ask);
  const cursor = ask.after || `${randomUUID()}:`;
  const step = await verificationsOf(node).poll(`${stream} ${cursor}`, () => verifyStep(node, storage, stream, cursor));
  return step ?? { objects: 0, bytes: 0, problems: [], next: cursor, silent: [] };
}

async function verifyStep(node: AskedNode, { remote }: NodeStorage, stream: StreamId | null, cursor: string): Promise<Verified> {
  const job = cursor.slice(0, cursor.indexOf(':') + 1);
  const { bodies, silent } = await node.askShards({
    kind: 'tier-objects',
    stream,
    after: cursor.slice(job.length),
    countMax: VERIFY_STEP_OBJECTS,
  });
  const named = new Map(bodies.flatMap(([, objects]) => objects).map((object) => [object.name, object]));
  const page = [...named.values()].sort((left, right) => (left.name < right.name ? -1 : 1)).slice(0, VERIFY_STEP_OBJECTS);
  const intact: StoredObject[] = [];
  const problems: ObjectProblem[] = [];
  let isStoreAway = false;
  const remaining = page.values();
  const work = async (): Promise<void> => {
    for (const object of remaining) {
      if (isStoreAway) return;
      try {
        await remote.verify(object);
        intact.push(object);
      } catch (error) {
        if (!(error instanceof ObjectError)) throw error;
        problems.push({ name: object.name, fault: error.fault, message: error.message });
        isStoreAway ||= error.fault !== 'missing' && error.fault !== 'damaged';
      }
    }
  };
  await Promise.all(Array.from({ length: VERIFY_CONCURRENCY }, work));
  const next = isStoreAway || page.length < VERIFY_STEP_OBJECTS ? null : job + page[page.length - 1].name;
  return { objects: intact.length, bytes: intact.reduce((sum, { bytes }) => sum + bytes, 0), problems, next, silent };
}

async function collect(node: AskedNode, { after, isDryRun }: StepAsk & DryRunAsk): Promise<Collection> {
  storageOf(node);
  const job = after || randomUUID();
  const { bodies, silent } = await node.askShards({ kind: 'tier-collect', job, isDryRun });
  const sums = { expired: 0, orphans: 0, bytes: 0, waiting: 0 };
  const faults = new Set<string>();
  for (const [, outcome] of bodies) {
    if (typeof outcome === 'string') faults.add(outcome);
    else if (outcome !== null) for (const field of ['expired', 'orphans', 'bytes', 'waiting'] as const) sums[field] += outcome[field];
  }
  return { ...sums, faults: [...faults], next: bodies.some(([, outcome]) => outcome === null) ? job : null, silent };
}

export const REMOTE_WORK_ANSWERS: readonly Answerer[] = [
  answerer(STORAGE_PROBE, probeAll),
  answerer(STORAGE_UPLOAD, async (node, scope) => {
    storageOf(node);
    const { silent } = await node.askShards({ kind: 'tier-upload', stream: streamOfScope(node, scope) });
    return { silent };
  }),
  answerer(STORAGE_EVICT, async (node, { isDryRun, ...scope }) => {
    storageOf(node);
    const { bodies, silent } = await node.askShards({ kind: 'tier-evict', stream: streamOfScope(node, scope), isDryRun });
    return { bytes: bodies.reduce((sum, [, bytes]) => sum + bytes, 0), silent };
  }),
  answerer(STORAGE_VERIFY, verify),
  answerer(STORAGE_GC, collect),
];

export const OWN_PROBE_ANSWER: Answerer = answerer(STORAGE_PROBE, probeOwn);
