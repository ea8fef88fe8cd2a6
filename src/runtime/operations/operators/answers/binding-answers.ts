import type { Done } from '../../../../admin/questions/question.js';
import { SCHEMA_BIND, SCHEMA_UNBIND } from '../../../../admin/questions/schema-bindings.js';
import { BrokerError } from '../../../../base/errors.js';
import { INVALID_PREFIX } from '../../../../base/stream-intake.js';
import { bindingOf } from '../../../../metadata/catalogue/stream-intake.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';

/** @returns the revision of the stream, so that the check still holds when it is changed. @throws BrokerError RMQ-1031. */
function checkNoOtherSubject({ catalogue }: AskedNode, tenant: string, name: string, subject: string): number | undefined {
  const stream = catalogue.get('stream', { tenant, name });
  const bound = (stream && bindingOf(stream))?.subject ?? subject;
  if (bound !== subject)
    throw new BrokerError('RMQ-1031', `(stream "${name}" is bound to subject "${bound}")`, { cure: 'Unbind it from that subject first' });
  return stream?.revision;
}

export const BINDING_ANSWERS: readonly Answerer[] = [
  answerer(SCHEMA_BIND, async (node, { stream, tenant, subject, message, action, keepOther }): Promise<Done> => {
    const changes = { schema_subject: subject, schema_message: message, schema_action: action };
    await node.streams.change(stream, changes, tenant, keepOther === true ? checkNoOtherSubject(node, tenant, stream, subject) : undefined);
    const fates = { refuse: 'are refused', divert: `go to the stream "${INVALID_PREFIX}${stream}"`, count: 'are counted and delivered' };
    return { text: `bound stream "${stream}" to subject "${subject}"; invalid messages ${fates[action]}` };
  }),
  answerer(SCHEMA_UNBIND, async (node, { stream, tenant, subject }): Promise<Done> => {
    const expected = subject === undefined ? undefined : checkNoOtherSubject(node, tenant, stream, subject);
    await node.streams.change(stream, { schema_subject: '' }, tenant, expected);
    return { text: `the messages of stream "${stream}" are no longer checked` };
  }),
];
