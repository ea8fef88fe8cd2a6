import { compileLike } from './like.js';
import { ADDITIONS, COMPARISONS, isNumeric, MULTIPLICATIONS, type Operator, TEXT_COMPARISONS, TEXT_PREDICATES } from './operators.js';
import { type Operand, SelectorFault, type Token, tokenize } from './tokens.js';

/*
  Message selectors: the conditions of SQL-92 as JMS and the AMQP filter expressions use them.

  or        => and (OR and)*
  and       => not (AND not)*
  not       => NOT not | predicate
  predicate => sum [ comparison sum | IS [NOT] NULL | [NOT] BETWEEN sum AND sum | [NOT] IN ( sum (, sum)* )
                   | [NOT] LIKE string [ESCAPE string] ]
  sum       => product ((+ | -) product)*
  product   => unary ((* | / | %) unary)*
  unary     => (+ | -) unary | literal | NULL | name | UTC() | ( or )
*/

/** The limit of the sum of `Like.cost`, which bounds the time of a selector for each character of a message's properties. */
const LIKE_COST_MAX = 8;

export type Expression<Subject> = (subject: Subject) => Operand;

/** What a protocol's selectors can name. */
export interface Dialect<Subject> {
  /** Double quotes delimit a name, and a hexadecimal literal is a number. Otherwise they are a string and bytes. */
  readonly isJms: boolean;
  /** All fields are texts, as in RocketMQ. A comparison converts them, and there are CONTAINS, STARTSWITH and ENDSWITH. */
  readonly hasOnlyText?: boolean;
  /** Called once for each name in the selector. @returns undefined if there can be no such field. */
  field(name: string, isDelimited: boolean): Expression<Subject> | undefined;
  /** The value of `UTC()`: milliseconds since the epoch. Null: there is no such function. */
  readonly nowMs: (() => number) | null;
}

/** A subject passes if the condition is true, and not if it is unknown. A selector that is not valid throws `SelectorFault`. */
export function compileSelector<Subject>(text: string, dialect: Dialect<Subject>): (subject: Subject) => boolean {
  const condition = new Compiler(tokenize(text, dialect.isJms), dialect).compile();
  return (subject) => condition(subject) === true;
}

/** @param decisive the value of either operand that decides: false for AND, true for OR. */
function junction<Subject>(decisive: boolean, left: Expression<Subject>, right: Expression<Subject>): Expression<Subject> {
  return (subject) => {
    const first = left(subject);
    if (first === decisive) return decisive;
    const second = right(subject);
    if (second === decisive) return decisive;
    return first === !decisive && second === !decisive ? !decisive : null;
  };
}

function negation<Subject>(condition: Expression<Subject>): Expression<Subject> {
  return (subject) => {
    const value = condition(subject);
    return typeof value === 'boolean' ? !value : null;
  };
}

function binary<Subject>(operator: Operator, left: Expression<Subject>, right: Expression<Subject>): Expression<Subject> {
  return (subject) => operator(left(subject), right(subject));
}

class Compiler<Subject> {
  readonly #tokens: readonly Token[];
  readonly #dialect: Dialect<Subject>;
  readonly #comparisons: typeof COMPARISONS;
  #at = 0;
  #likeCost = 0;

  constructor(tokens: readonly Token[], dialect: Dialect<Subject>) {
    this.#tokens = tokens;
    this.#dialect = dialect;
    this.#comparisons = dialect.hasOnlyText === true ? TEXT_COMPARISONS : COMPARISONS;
  }

  compile(): Expression<Subject> {
    const condition = this.#or();
    if (this.#at < this.#tokens.length) throw this.#expected('the end');
    return condition;
  }

  #or(): Expression<Subject> {
    let left = this.#and();
    while (this.#takes('OR')) left = junction(true, left, this.#and());
    return left;
  }

  #and(): Expression<Subject> {
    let left = this.#not();
    while (this.#takes('AND')) left = junction(false, left, this.#not());
    return left;
  }

  #not(): Expression<Subject> {
    return this.#takes('NOT') ? negation(this.#not()) : this.#predicate();
  }

  #predicate(): Expression<Subject> {
    const left = this.#sum();
    const comparison = this.#takeOperator(this.#comparisons);
    if (comparison !== undefined) return binary(comparison, left, this.#sum());
    if (this.#takes('IS')) {
      const wantsNull = !this.#takes('NOT');
      this.#expect('NULL');
      return (subject) => (left(subject) === null) === wantsNull;
    }
    const isNegated = this.#takes('NOT');
    const word = this.#dialect.hasOnlyText === true ? this.#tokens.at(this.#at)?.text : undefined;
    const textPredicate = TEXT_PREDICATES.get(word?.toUpperCase() ?? '');
    let condition: Expression<Subject>;
    if (this.#takes('BETWEEN')) condition = this.#between(left);
    else if (this.#takes('IN')) condition = this.#in(left);
    else if (this.#takes('LIKE')) condition = this.#like(left);
    else if (textPredicate !== undefined) condition = this.#textPredicate(left, textPredicate);
    else if (isNegated) throw this.#expected('BETWEEN, IN or LIKE');
    else return left;
    return isNegated ? negation(condition) : condition;
  }

  /** The operand is evaluated once. Twice would take exponential time when BETWEEN is nested. */
  #between(operand: Expression<Subject>): Expression<Subject> {
    const low = this.#sum();
    this.#expect('AND');
    const high = this.#sum();
    return (subject) => {
      const value = operand(subject);
      const isAbove = this.#comparisons['>='](value, low(subject));
      const isBelow = this.#comparisons['<='](value, high(subject));
      return isAbove === false || isBelow === false ? false : isAbove && isBelow;
    };
  }

  #in(operand: Expression<Subject>): Expression<Subject> {
    const choices: Expression<Subject>[] = [];
    this.#expect('(');
    do choices.push(this.#sum());
    while (this.#takes(','));
    this.#expect(')');
    return (subject) => {
      const value = operand(subject);
      if (value === null) return null;
      for (const choice of choices) if (this.#comparisons['='](value, choice(subject)) === true) return true;
      return false;
    };
  }

  #like(operand: Expression<Subject>): Expression<Subject> {
    const pattern = this.#string();
    const hasEscape = this.#takes('ESCAPE');
    const escapeCharacter = hasEscape ? this.#string() : '';
    if (hasEscape && [...escapeCharacter].length !== 1) throw new SelectorFault('ESCAPE needs a single character');
    const { test, cost } = compileLike(pattern, escapeCharacter);
    this.#likeCost += cost;
    if (this.#likeCost > LIKE_COST_MAX) throw new SelectorFault('its LIKE patterns have too much text with _ between two %');
    return (subject) => {
      const value = operand(subject);
      if (value instanceof Uint8Array) return test(Buffer.from(value.buffer, value.byteOffset, value.length).toString());
      return typeof value === 'string' ? test(value) : null;
    };
  }

  #textPredicate(operand: Expression<Subject>, holds: (text: string, part: string) => boolean): Expression<Subject> {
    this.#at += 1;
    const part = this.#string();
    return (subject) => {
      const value = operand(subject);
      return typeof value === 'string' ? holds(value, part) : null;
    };
  }

  #sum(): Expression<Subject> {
    return this.#chain(ADDITIONS, () => this.#chain(MULTIPLICATIONS, () => this.#unary()));
  }

  #chain(operators: Readonly<Record<string, Operator>>, operand: () => Expression<Subject>): Expression<Subject> {
    let left = operand();
    for (let operator = this.#takeOperator(operators); operator !== undefined; operator = this.#takeOperator(operators)) {
      left = binary(operator, left, operand());
    }
    return left;
  }

  #unary(): Expression<Subject> {
    const isMinus = this.#takes('-');
    if (!isMinus && !this.#takes('+')) return this.#primary();
    const operand = this.#unary();
    return (subject) => {
      const value = operand(subject);
      if (!isNumeric(value)) return null;
      return isMinus ? -value : value;
    };
  }

  #primary(): Expression<Subject> {
    if (this.#takes('NULL')) return () => null;
    if (this.#takes('(')) {
      const inner = this.#or();
      this.#expect(')');
      return inner;
    }
    const token = this.#tokens.at(this.#at);
    if (token === undefined || token.kind === 'word') throw this.#expected('a value');
    this.#at += 1;
    if (token.kind === 'literal') return () => token.value;
    const dialect = this.#dialect;
    if (this.#takes('(')) {
      const { nowMs } = dialect;
      if (token.text.toUpperCase() !== 'UTC' || nowMs === null) throw new SelectorFault(`there is no function ${token.text}`);
      this.#expect(')');
      return () => nowMs();
    }
    const field = dialect.field(token.text, token.isDelimited);
    if (field === undefined) throw new SelectorFault(`there is no field ${token.text}`);
    return field;
  }

  #string(): string {
    const token = this.#tokens.at(this.#at);
    if (token?.kind !== 'literal' || typeof token.value !== 'string') throw this.#expected('a string');
    this.#at += 1;
    return token.value;
  }

  #takeOperator(operators: Readonly<Record<string, Operator>>): Operator | undefined {
    const token = this.#tokens.at(this.#at);
    const operator = token?.kind === 'word' ? operators[token.text] : undefined;
    if (operator !== undefined) this.#at += 1;
    return operator;
  }

  #takes(word: string): boolean {
    const token = this.#tokens.at(this.#at);
    if (token?.kind !== 'word' || token.text !== word) return false;
    this.#at += 1;
    return true;
  }

  #expect(word: string): void {
    if (!this.#takes(word)) throw this.#expected(word);
  }

  #expected(what: string): SelectorFault {
    return new SelectorFault(`expected ${what}, but found ${this.#tokens.at(this.#at)?.text ?? 'the end'}`);
  }
}
