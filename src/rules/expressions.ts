import { nearest } from '../base/nearest.js';
import { BadValue, isFields, ownField, type Value } from '../base/values.js';
import { type Evaluate, type Evaluation, PENDING, WORK_MIN } from './evaluation.js';
import { signatureOf } from './functions/function-table.js';
import { FIELD_NAMES, ORIGIN_NAMES, recordField } from './record-fields.js';
import { mistakeAt } from './syntax/tokens.js';
import type { Expression, ExpressionOf, Step } from './syntax/tree.js';
import { Budget, COST } from './values/budget.js';
import { asInteger, isAbsent, mismatch } from './values/conversions.js';
import { withValueAt } from './values/maps.js';
import { isEqual, OPERATIONS } from './values/operators.js';
import { Patterns } from './values/patterns.js';

/** An alias is computed when it is first read, so aliases that build on each other add up on the stack. */
const DEPTH_MAX = 500;

export type Condition = (evaluation: Evaluation) => boolean;
type TakeStep = (value: Value, evaluation: Evaluation) => Value;

interface Alias {
  readonly read: Evaluate;
  readonly depth: number;
}

/** Turns the expressions of one rule into closures. An expression sees the aliases that were defined before it. @throws RuleMistake. */
export class ExpressionCompiler {
  readonly patterns: Patterns = new Patterns();
  readonly calledFunctions: Set<string> = new Set();
  readonly unknownNames: Set<string> = new Set();
  usesOrigin = false;
  slotCount = 0;
  nodeCount = 0;
  readonly #sql: string;
  readonly #aliases = new Map<string, Alias>();
  readonly #budget = new Budget(WORK_MIN);
  #depth = 0;
  #deepest = 0;
  #openCalls = 0;

  constructor(sql: string) {
    this.#sql = sql;
  }

  /** Compiles `expression AS path`. */
  define(expression: Expression, [name, ...inner]: readonly string[]): Evaluate {
    this.#deepest = 0;
    const read = this.compileOnce(expression);
    const earlier = this.#aliases.get(name) ?? { read: recordField(name), depth: 0 };
    if (inner.length === 0) {
      this.#aliases.set(name, { read, depth: this.#deepest });
    } else {
      const merge: Evaluate = (evaluation) =>
        withValueAt(evaluation.structureOf(earlier.read(evaluation)), inner, read(evaluation), evaluation);
      this.#aliases.set(name, { read: this.#once(merge), depth: Math.max(this.#deepest, earlier.depth) + 1 });
    }
    return read;
  }

  /** The result computes its value once for each record, or for each item of a FOREACH. */
  compileOnce(expression: Expression): Evaluate {
    return this.#once(this.compile(expression));
  }

  defineItem(name: string): void {
    this.#aliases.set(name, { read: ({ item }) => item, depth: 0 });
  }

  /** A missing value counts as false. */
  condition(expression: Expression | null): Condition {
    if (expression === null) return () => true;
    const read = this.compile(expression);
    return (evaluation) => {
      const value = read(evaluation);
      if (typeof value === 'boolean' || isAbsent(value)) return value === true;
      evaluation.site = { at: expression.at, name: 'the condition' };
      return mismatch('true or false', value);
    };
  }

  compile(expression: Expression): Evaluate {
    this.nodeCount += 1;
    this.#depth += 1;
    this.#reach(this.#depth, expression.at);
    const evaluate = this.#closureOf(expression);
    this.#depth -= 1;
    return evaluate;
  }

  #closureOf(expression: Expression): Evaluate {
    switch (expression.kind) {
      case 'literal': {
        const { value } = expression;
        return () => value;
      }
      case 'array': {
        const items = expression.operands.map((operand) => this.compile(operand));
        return (evaluation) => items.map((item) => item(evaluation));
      }
      case 'and':
      case 'or': {
        const conditions = expression.operands.map((operand) => this.condition(operand));
        const decisive = expression.kind === 'or';
        return (evaluation) => {
          for (const holds of conditions) if (holds(evaluation) === decisive) return decisive;
          return !decisive;
        };
      }
      case 'not': {
        const holds = this.condition(expression.operand);
        return (evaluation) => !holds(evaluation);
      }
      case 'name':
        return this.#name(expression);
      case 'path':
        return this.#path(expression);
      case 'call':
        return this.#call(expression);
      case 'chain':
        return this.#chain(expression);
      case 'case':
        return this.#case(expression);
    }
  }

  #name({ name, isQuoted, at }: ExpressionOf<'name'>): Evaluate {
    const alias = this.#aliases.get(name);
    if (alias !== undefined) {
      this.#reach(this.#depth + alias.depth, at);
      return alias.read;
    }
    this.usesOrigin ||= ORIGIN_NAMES.includes(name);
    if (FIELD_NAMES.has(name)) return recordField(name);
    if (isQuoted) return () => name;
    // EMQX's rules pass unknown names to functions such as is_null(). Elsewhere one would silently fill a column with nulls.
    if (this.#openCalls > 0) {
      this.unknownNames.add(name);
      return recordField(name);
    }
    const shown = name.slice(0, 64);
    const similar = name.length > 2 ? nearest(shown, FIELD_NAMES) : null;
    throw mistakeAt(
      this.#sql,
      at,
      `there is no field "${shown}"; did you mean ${similar === null ? '' : `${similar} or `}payload.${shown}?`,
    );
  }

  #path({ root, steps }: ExpressionOf<'path'>): Evaluate {
    const isPayload = root.kind === 'name' && root.name === 'payload' && !this.#aliases.has('payload');
    const start: Evaluate = isPayload ? ({ decoded }) => decoded : this.compile(root);
    const takers = steps.map((step) => this.#step(step));
    this.nodeCount += steps.length;
    return (evaluation) => {
      let value = start(evaluation);
      for (const take of takers) value = take(evaluation.structureOf(value), evaluation);
      return value;
    };
  }

  #step(step: Step): TakeStep {
    if (step.kind === 'field') {
      const { name } = step;
      return (value) => (isFields(value) ? ownField(value, name) : undefined);
    }
    if (step.kind === 'index') {
      const readIndex = this.compile(step.index);
      return (value, evaluation) => {
        const index = readIndex(evaluation);
        evaluation.spendOn(index);
        if (typeof index === 'string') return isFields(value) ? ownField(value, index) : undefined;
        return Array.isArray(value) && !isAbsent(index) ? value[placeOf(index, value)] : undefined;
      };
    }
    const [first, last] = [this.compile(step.first), this.compile(step.last)];
    return (value, evaluation) => {
      if (!Array.isArray(value)) return undefined;
      const items = value.slice(Math.max(placeOf(first(evaluation), value), 0), Math.max(placeOf(last(evaluation), value) + 1, 0));
      evaluation.spendOn(items);
      return items;
    };
  }

  #call({ name, operands, at }: ExpressionOf<'call'>): Evaluate {
    const { parameters, apply } = this.#checked(at, () => signatureOf(name, operands.length));
    this.calledFunctions.add(name);
    operands.forEach((operand, place) => {
      if (operand.kind === 'literal')
        this.#checked(operand.at, () => parameters[place]?.check?.(operand.value, this.#budget, this.patterns));
    });
    this.#openCalls += 1;
    const readers = operands.map((operand) => this.compile(operand));
    this.#openCalls -= 1;
    const site = { at, name: `${name}()` };
    return (evaluation) => {
      const values = readers.map((read) => read(evaluation));
      evaluation.site = site;
      evaluation.spend(COST.call);
      const result = apply(values, evaluation);
      evaluation.spendOn(result);
      evaluation.site = null;
      return result;
    };
  }

  #chain({ first, links }: ExpressionOf<'chain'>): Evaluate {
    const start = this.compile(first);
    const sites = links.map(({ operator, operand, at }) => ({
      at,
      name: `"${operator}"`,
      apply: OPERATIONS[operator],
      read: this.compile(operand),
    }));
    return (evaluation) => {
      let left = start(evaluation);
      for (const site of sites) {
        const right = site.read(evaluation);
        evaluation.site = site;
        if (typeof left !== 'number') evaluation.spendOn(left);
        if (typeof right !== 'number') evaluation.spendOn(right);
        left = site.apply(left, right, evaluation);
        if (typeof left === 'bigint' || typeof left === 'object') evaluation.spendOn(left);
        evaluation.site = null;
      }
      return left;
    };
  }

  #case({ subject, branches, otherwise }: ExpressionOf<'case'>): Evaluate {
    const readSubject = subject === null ? (): Value => true : this.compile(subject);
    const choices = branches.map(({ condition, result }) => ({
      read: subject === null ? this.condition(condition) : this.compile(condition),
      result: this.compile(result),
    }));
    const fallback = otherwise === null ? null : this.compile(otherwise);
    return (evaluation) => {
      const wanted = readSubject(evaluation);
      for (const { read, result } of choices) if (isEqual(wanted, read(evaluation), evaluation)) return result(evaluation);
      return fallback?.(evaluation);
    };
  }

  #once(compute: Evaluate): Evaluate {
    const slot = this.slotCount;
    this.slotCount += 1;
    return (evaluation) => {
      const known = evaluation.slots[slot];
      if (known !== PENDING) return known;
      const value = compute(evaluation);
      evaluation.slots[slot] = value;
      return value;
    };
  }

  #reach(depth: number, at: number): void {
    if (depth > DEPTH_MAX) throw mistakeAt(this.#sql, at, `expressions and their aliases are nested more than ${DEPTH_MAX} levels deep`);
    this.#deepest = Math.max(this.#deepest, depth);
  }

  #checked<T>(at: number, check: () => T): T {
    try {
      return check();
    } catch (error) {
      throw error instanceof BadValue ? mistakeAt(this.#sql, at, error.message) : error;
    }
  }
}

/** Indexes count from 1, and negative ones from the end. */
function placeOf(index: Value, items: readonly Value[]): number {
  const number = Number(asInteger(index));
  return number < 0 ? items.length + number : number - 1;
}
