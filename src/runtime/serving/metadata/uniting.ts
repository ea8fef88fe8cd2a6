import { setTimeout as delay } from 'node:timers/promises';
import { BrokerError } from '../../../base/errors.js';
import { levelOfVersion } from '../../../base/features.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import type { ResourceRecord } from '../../../metadata/catalogue/resources.js';
import { CENSUS_KEY, dataNodes, holdingsOf, liveNodes, profileOf, putUnion, unionOf } from '../../../metadata/cluster-records.js';
import type { NodeAccess } from '../../../metadata/node-access.js';
import type { ProposeAnswer } from '../../../metadata/requests.js';

/* `cluster unite`: separate brokers that share a catalogue become one broker, with the messages of one of them. */

const PROPOSE_MS_MAX = 4000;
const CENSUS_MS_MAX = 7000;
const LOOK_MS = 20;

type Access = Pick<NodeAccess, 'reader' | 'propose'>;

/** @throws BrokerError RMQ-1029, RMQ-1034. */
export async function unite(access: Access, founder: ResourceRecord<'node'>, discardsMessages: boolean): Promise<object> {
  const { reader } = access;
  if (unionOf(reader) !== null) throw refusal('the nodes are already one broker');
  const old = liveNodes(reader).filter(({ version }) => levelOfVersion(version) === 0);
  if (old.length > 0) throw refusal(`these nodes must be upgraded first: ${old.map(({ name }) => name).join(', ')}`);
  const others = dataNodes(reader).filter(({ id }) => id !== founder.id);
  if (others.length === 0) throw refusal('there is no other node with the role broker or journal');
  const layout = profileOf(reader, founder.id)?.ownJournal ?? null;
  if (layout === null || !founder.roles.includes('journal') || founder.state === 'leaving')
    throw refusal(`node ${founder.name} has no journal of its own, or is leaving`);
  // Made before the census, so that it is refused if another command unites the nodes meanwhile.
  const command = putUnion(reader, { ...layout, founder: founder.id, state: 'founding' });
  if (!discardsMessages) await refuseLoss(access, others);
  await propose(access, command);
  return { text: `the nodes are becoming one broker with the messages of ${founder.name}; the others set their journals aside` };
}

/** Asks the nodes, through the catalogue, what they have stored. */
async function refuseLoss(access: Access, nodes: readonly ResourceRecord<'node'>[]): Promise<void> {
  const { reader } = access;
  const asked = nodes.filter(({ id }) => profileOf(reader, id)?.ownJournal !== null);
  const census = await propose(access, { kind: 'put-setting', value: { ...CENSUS_KEY, value: '{}' }, expected: null });
  const endMs = performance.now() + CENSUS_MS_MAX;
  while (asked.some(({ id }) => holdingsOf(reader, id, census) === null) && performance.now() < endMs) await delay(LOOK_MS);
  const losses = asked.flatMap(({ id, name }) => {
    const holdings = holdingsOf(reader, id, census);
    return holdings === '' ? [] : [holdings === null ? `${name} did not answer` : `${name} has ${holdings}`];
  });
  access.propose([{ command: { kind: 'delete-setting', key: CENSUS_KEY, expected: census }, requestId: null }], PROPOSE_MS_MAX, () => {});
  if (losses.length > 0) throw refusal(losses.join('; '), 'Pass --discard-messages to set the journals of these nodes aside');
}

/** @returns the revision of the change. */
async function propose(access: Access, command: Command): Promise<number> {
  const answer = await new Promise<ProposeAnswer>((resolve) => access.propose([{ command, requestId: null }], PROPOSE_MS_MAX, resolve));
  if (answer.kind !== 'applied') throw new BrokerError('RMQ-1029', `(${answer.kind})`);
  const [outcome] = answer.result;
  if (!outcome.isOk) throw refusal(`the cluster changed meanwhile: ${outcome.detail}`);
  return outcome.revision;
}

function refusal(why: string, cure = 'See the state of the cluster with `robust-ctl cluster status`'): BrokerError {
  return new BrokerError('RMQ-1034', `(${why})`, { cure });
}
