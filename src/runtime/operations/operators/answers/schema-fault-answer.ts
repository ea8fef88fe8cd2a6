import { SCHEMA_FAULTS } from '../../../../admin/questions/schema-faults.js';
import { BrokerError } from '../../../../base/errors.js';
import { type Answerer, answerer } from './answerer.js';
import { requireFeature } from './require-feature.js';
import { payloadText } from './retained-answers.js';

const FAULTS_MAX = 10;

export const SCHEMA_FAULT_ANSWER: Answerer = answerer(SCHEMA_FAULTS, async (node, { tenant, stream: name }) => {
  requireFeature(node, 'schema-faults', 'stream');
  const stream = node.streams.all.find((known) => known.tenant === tenant && known.name === name);
  if (stream === undefined) throw new BrokerError('RMQ-1023', `(stream "${name}")`);
  const { bodies, silent } = await node.askAll('invalid-payloads', { stream: stream.id });
  const newest = bodies.flatMap(([, payloads]) => payloads.toReversed()).sort((left, right) => right.atMs - left.atMs);
  return {
    faults: newest
      .slice(0, FAULTS_MAX)
      .map((fault) => ({ ...fault, sample: payloadText(fault.sample), isCut: fault.sample.length < fault.bytes })),
    silent,
  };
});
