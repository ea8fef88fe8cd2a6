import { ACCESS } from './english/access.js';
import { AMQP } from './english/amqp.js';
import { CLIENTS } from './english/clients.js';
import { CONNECTORS } from './english/connectors.js';
import { OVERVIEW } from './english/overview.js';
import { PARTS } from './english/parts.js';
import { RULES } from './english/rules.js';
import { SCHEMAS } from './english/schemas.js';
import { SERVER } from './english/server.js';
import { SHELL } from './english/shell.js';
import { STREAMS } from './english/streams.js';
import { TENANTS } from './english/tenants.js';
import { TOPICS } from './english/topics.js';

/* The English texts, one file for each area. */

export const en = {
  ...PARTS,
  ...SHELL,
  ...OVERVIEW,
  ...ACCESS,
  ...SERVER,
  ...CLIENTS,
  ...TOPICS,
  ...RULES,
  ...STREAMS,
  ...TENANTS,
  ...AMQP,
  ...CONNECTORS,
  ...SCHEMAS,
};
