import type { Operations } from './operations.js';

/* The types that check a call of an operation. */

export type Operation = keyof Operations;
export type ResponseOf<Name extends Operation> = Operations[Name]['response'];

/** The fields of a request. A choice, such as a sort order, may be any text from a form or the address bar: the server validates it. */
export type FieldsOf<Name extends Operation> = Widened<Operations[Name]['request']> & object;

type Widened<T> = T extends string ? string : T extends number ? number : T extends object ? { [Key in keyof T]: Widened<T[Key]> } : T;

/** Rejects unknown fields, also those that come from a variable or a spread, and literal texts that are not among a field's choices. */
export type Checked<Name extends Operation, Given> = Given & NoInfer<Exact<Given, Operations[Name]['request']>>;

type Exact<Given, Wanted> = unknown extends Wanted
  ? Given
  : string extends Given
    ? Given
    : Given extends string
      ? Wanted
      : Given extends readonly unknown[]
        ? Given
        : { [Key in keyof Given]: [FieldOf<Wanted, Key>] extends [never] ? never : Exact<Given[Key], FieldOf<Wanted, Key>> };

type FieldOf<T, Key> = T extends unknown ? (Key extends keyof T ? T[Key] : never) : never;
