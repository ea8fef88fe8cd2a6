import type { z } from 'zod';

/* Types that follow from zod schemas, for the settings and the admin operations. */

export type DeepReadonly<T> = T extends object ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> } : T;

/** The value that a schema parses to. Unlike with `z.infer`, its fields and arrays are read-only. */
export type Infer<Schema extends z.ZodType> = DeepReadonly<z.infer<Schema>>;

/** The same for a set of fields that several object schemas share. */
export type InferFields<Fields extends z.ZodRawShape> = Infer<z.ZodObject<Fields>>;

/** The schema of a field that the input may omit, because it has a default. */
export type Defaulted<T> = z.ZodDefault<z.ZodType<T, T>>;
