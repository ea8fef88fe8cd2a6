import type { Done } from '../../../../admin/questions/question.js';
import { SCHEMA_BIND, SCHEMA_UNBIND } from '../../../../admin/questions/schema-bindings.js';
import { INVALID_PREFIX } from '../../../../base/stream-intake.js';
import { type Answerer, answerer } from './answerer.js';

export const BINDING_ANSWERS: readonly Answerer[] = [
  answerer(SCHEMA_BIND, async (node, { stream, tenant, subject, message, action }): Promise<Done> => {
    const changes = { schema_subject: subject, schema_message: message, schema_action: action };
    await node.streams.change(stream, changes, tenant);
    const fates = { refuse: 'are refused', divert: `go to the stream "${INVALID_PREFIX}${stream}"`, count: 'are counted and delivered' };
    return { text: `bound stream "${stream}" to subject "${subject}"; invalid messages ${fates[action]}` };
  }),
  answerer(SCHEMA_UNBIND, async (node, { stream, tenant }): Promise<Done> => {
    await node.streams.change(stream, { schema_subject: '' }, tenant);
    return { text: `the messages of stream "${stream}" are no longer checked` };
  }),
];
