import * as z from 'zod';

const RULE = 'must begin with a letter or digit, and have only letters, digits, dots, underscores and hyphens';
const NAME = z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]*$/, RULE);

/** The name of a sink, source or rule. It fits in the stream name `dead-letters.NAME` and in the names of the connector's own secrets. */
export const CONNECTOR_NAME: z.ZodString = NAME.max(128);

export const SECRET_NAME: z.ZodString = NAME.max(255);
