/** The kinds that a thread needs in order to check or decode payloads. */
export const SCHEMA_KINDS = ['schema-subject', 'schema'] as const;
