import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { renameDurably } from '../../../base/durable-file.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import type { NodeIdentity } from '../../../metadata/store/identity.js';
import { hasLanes, readShape } from './journal-shape.js';
import { readJsonFile, writeJsonFile } from './json-file.js';

/*
  Whose journal a data directory has. A node gets a new UUID when it joins a cluster, and keeps its UUID when it begins anew.

  Before a node asks to join, it writes its present UUID into journal/before-join.json. After any crash the UUIDs then tell whether the journal
  is from before the join.
*/

/**
 * `none`: there are no lanes.
 * `own`: the node wrote it as a broker by itself, or it has the node's copies of a cluster that began anew.
 * `foreign`: it is from before the node joined its cluster.
 * `member`: it has the node's copies of the lanes of its cluster.
 */
export type JournalState = 'none' | 'own' | 'foreign' | 'member';

const BEFORE_JOIN: z.ZodType<{ readonly node: string }, unknown> = z.strictObject({ node: z.string() });

/** @throws BrokerError RMQ-1018. */
export function journalStateOf(dataPath: string, { clusterId, uuid }: NodeIdentity): JournalState {
  const mark = readShape(dataPath)?.member;
  if (mark !== undefined) return mark.node !== uuid ? 'foreign' : mark.cluster === clusterId ? 'member' : 'own';
  if (!hasLanes(dataPath)) return 'none';
  return (readJsonFile(beforeJoinPath(dataPath), BEFORE_JOIN)?.node ?? uuid) === uuid ? 'own' : 'foreign';
}

/** @throws BrokerError RMQ-1018. */
export function noteBeforeJoin(dataPath: string, { uuid }: NodeIdentity): void {
  if (hasLanes(dataPath)) writeJsonFile(beforeJoinPath(dataPath), { node: uuid });
}

/** The node keeps its journal: it did not join, or it is a separate broker in its new cluster. */
export function forgetBeforeJoin(dataPath: string): void {
  rmSync(beforeJoinPath(dataPath), { force: true });
}

/** Renames the journal, so that the node begins with an empty one. @returns the new path. @throws BrokerError RMQ-1018. */
export function setJournalAside(dataPath: string): string {
  let number = 1;
  while (existsSync(join(dataPath, `journal.set-aside-${number}`))) number += 1;
  const [from, to] = [join(dataPath, 'journal'), join(dataPath, `journal.set-aside-${number}`)];
  try {
    renameDurably(from, to);
  } catch (error) {
    const cure = `Stop the node, move the contents of ${from} elsewhere, and start it again`;
    throw new BrokerError('RMQ-1018', `at ${from}: it cannot be renamed (${systemCodeOf(error)})`, { cause: error, cure });
  }
  return to;
}

function beforeJoinPath(dataPath: string): string {
  return join(dataPath, 'journal', 'before-join.json');
}
