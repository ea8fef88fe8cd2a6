import * as z from 'zod';
import { NOT_SHOWN } from '../../telemetry/audit/not-shown.js';

/** Returns the harmless part of a value that has not been validated, or null to hide all of it. */
type ShownPart = (value: unknown) => unknown;

const SECRETS = z.registry<{ readonly shownPart: ShownPart }>();

/** Marks a field of a request whose value must not appear in the audit log: a password, a token or the content of a message. */
export function secret<Schema extends z.ZodType>(schema: Schema, shownPart: ShownPart = () => null): Schema {
  const marked = schema.clone(); // Other fields may share the schema.
  SECRETS.add<z.ZodType>(marked, { shownPart });
  return marked;
}

/**
 * Returns a request as the audit log may show it. Invalid requests are logged too, so a field that the schema lacks is hidden: it may be
 * a misspelt secret. @param schema undefined if the operation is unknown.
 */
export function withoutSecrets(schema: z.core.$ZodType | undefined, request: unknown): object {
  if (schema instanceof z.ZodPipe) return withoutSecrets(schema.in, request);
  if (typeof request !== 'object' || request === null) return {};
  const fields: z.ZodRawShape = schema instanceof z.ZodObject ? schema.shape : {};
  return Object.fromEntries(
    Object.entries(request).map(([name, value]) => {
      if (!Object.hasOwn(fields, name)) return [name, NOT_SHOWN];
      return [name, containsSecret(fields[name], new Set()) ? (SECRETS.get(fields[name])?.shownPart(value) ?? NOT_SHOWN) : value];
    }),
  );
}

export function isSecretField(schema: z.core.$ZodType, name: string): boolean {
  if (schema instanceof z.ZodPipe) return isSecretField(schema.in, name);
  return schema instanceof z.ZodObject && containsSecret(schema.shape[name], new Set());
}

/** Searches a schema's definition, so that a mark also counts inside `.optional()`, a list or a nested object. */
function containsSecret(part: unknown, seen: Set<object>): boolean {
  if (typeof part !== 'object' || part === null || seen.has(part)) return false;
  seen.add(part);
  if (part instanceof z.ZodType) return SECRETS.get(part) !== undefined || containsSecret(part.def, seen);
  return Object.values(part).some((inner) => containsSecret(inner, seen));
}
