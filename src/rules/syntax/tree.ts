import type { Value } from '../../base/values.js';

/* The syntax tree of a rule. `at` is an index into the rule's text. */

export type Operator = '=' | '!=' | '<>' | '<' | '<=' | '>' | '>=' | '=~' | 'in' | '+' | '-' | '*' | '/' | 'div' | 'mod';

export type Step =
  | { readonly kind: 'field'; readonly name: string }
  | { readonly kind: 'index'; readonly index: Expression }
  | { readonly kind: 'slice'; readonly first: Expression; readonly last: Expression };

export interface Link {
  readonly operator: Operator;
  readonly operand: Expression;
  readonly at: number;
}

export interface Branch {
  readonly condition: Expression;
  readonly result: Expression;
}

/** Operators of one precedence form a flat list, so that a long sum needs no deep stack. */
export type Expression = { readonly at: number } & (
  | { readonly kind: 'literal'; readonly value: Value }
  | { readonly kind: 'name'; readonly name: string; readonly isQuoted: boolean }
  | { readonly kind: 'path'; readonly root: Expression; readonly steps: readonly Step[] }
  | { readonly kind: 'call'; readonly name: string; readonly operands: readonly Expression[] }
  | { readonly kind: 'array' | 'and' | 'or'; readonly operands: readonly Expression[] }
  | { readonly kind: 'not'; readonly operand: Expression }
  | { readonly kind: 'chain'; readonly first: Expression; readonly links: readonly Link[] }
  | {
      readonly kind: 'case';
      readonly subject: Expression | null;
      readonly branches: readonly Branch[];
      readonly otherwise: Expression | null;
    }
);

export type ExpressionOf<Kind> = Extract<Expression, { kind: Kind }>;

export interface Selection {
  readonly expression: Expression;
  /** The names of `AS a.b`. */
  readonly alias: readonly string[] | null;
  /** The expression as it was written. */
  readonly text: string;
}

export interface Source {
  readonly isStream: boolean;
  readonly name: string;
  readonly at: number;
}

export interface Statement {
  /** The list after FOREACH. It is empty in a SELECT. */
  readonly each: readonly Selection[];
  /** The list after SELECT or DO. */
  readonly fields: readonly (Selection | '*')[];
  readonly incase: Expression | null;
  readonly sources: readonly Source[];
  readonly where: Expression | null;
}
