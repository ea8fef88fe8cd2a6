import { type CharacterSet, ExpressionFault, type ExpressionNode, parseExpression } from './expression-syntax.js';

/*
  A regular expression as RabbitMQ's users write it for permissions and policies. It says only whether a name matches, in time that is
  linear in the length of the name, also with lookahead and lookbehind.

  All ways through a program are walked at once, and a way may begin at every position. So one pass from the left finds every position at
  which a match ends, which answers a lookbehind. One pass of the reversed program from the right finds every position at which a match
  begins, which answers a lookahead. Inner lookarounds are computed first, each of them once for the whole name.
*/

export const NAME_PATTERN_LENGTH_MAX = 4096;
/** The instructions of all programs of a pattern together. No character of a name takes more steps. */
const INSTRUCTIONS_MAX = 5000;

type Instruction =
  | { readonly op: 'set'; readonly set: CharacterSet }
  /** Goes on with the next instruction and with `to`. A jump goes on with `to` alone. */
  | { readonly op: 'split' | 'jump'; to: number }
  | { readonly op: 'look'; readonly program: number; readonly isNegated: boolean }
  | { readonly op: 'begin' | 'end' | 'match' };

interface Program {
  readonly instructions: readonly Instruction[];
  readonly isBackward: boolean;
}

export class NamePattern {
  /** The program of a lookaround comes before the one that uses it, and that of the whole pattern is the last. */
  readonly #programs: Program[] = [];
  #steps = 0;

  /** @throws ExpressionFault if the text is no expression, is too large, or has a back reference. */
  constructor(text: string) {
    if (text.length > NAME_PATTERN_LENGTH_MAX) throw new ExpressionFault(`longer than ${NAME_PATTERN_LENGTH_MAX} characters`);
    this.#compile(parseExpression(text, 'pcre').tree, false);
  }

  /** No character of a name takes more steps. */
  get stepsMax(): number {
    return this.#steps;
  }

  /** Whether the pattern matches anywhere in the name. */
  test(name: string): boolean {
    const points: number[] = [];
    for (const character of name) points.push(character.codePointAt(0) ?? 0);
    const matches: Uint8Array[] = [];
    for (const program of this.#programs) matches.push(run(program, points, matches));
    return matches[matches.length - 1].includes(1);
  }

  #compile(tree: ExpressionNode, isBackward: boolean): number {
    const instructions: Instruction[] = [];
    this.#append(instructions, tree, isBackward);
    this.#push(instructions, { op: 'match' });
    return this.#programs.push({ instructions, isBackward }) - 1;
  }

  #push<I extends Instruction>(instructions: Instruction[], instruction: I): I {
    this.#count();
    instructions.push(instruction);
    return instruction;
  }

  #count(): void {
    this.#steps += 1;
    if (this.#steps > INSTRUCTIONS_MAX) throw new ExpressionFault('too large; use fewer or shorter repetitions');
  }

  #append(instructions: Instruction[], node: ExpressionNode, isBackward: boolean): void {
    switch (node.kind) {
      case 'empty':
        this.#count(); // Nested repetitions of nothing must reach the limit too.
        return;
      case 'begin':
      case 'end':
        this.#push(instructions, { op: node.kind });
        return;
      case 'set':
        this.#steps += node.set.ranges.length >> 4; // A large class takes longer than one step.
        this.#push(instructions, { op: 'set', set: node.set });
        return;
      case 'look':
        this.#push(instructions, { op: 'look', program: this.#compile(node.part, node.isAhead), isNegated: node.isNegated });
        return;
      case 'group':
        this.#append(instructions, node.part, isBackward);
        return;
      case 'sequence':
        for (const part of isBackward ? [...node.parts].reverse() : node.parts) this.#append(instructions, part, isBackward);
        return;
      case 'alternatives':
        this.#appendAlternatives(instructions, node.parts, isBackward);
        return;
      case 'repeat':
        this.#appendRepeat(instructions, node, isBackward);
    }
  }

  #appendAlternatives(instructions: Instruction[], parts: readonly ExpressionNode[], isBackward: boolean): void {
    const jumps = parts.slice(0, -1).map((part) => {
      const split = this.#push(instructions, { op: 'split', to: 0 as number });
      this.#append(instructions, part, isBackward);
      const jump = this.#push(instructions, { op: 'jump', to: 0 as number });
      split.to = instructions.length;
      return jump;
    });
    this.#append(instructions, parts[parts.length - 1], isBackward);
    for (const jump of jumps) jump.to = instructions.length;
  }

  #appendRepeat(instructions: Instruction[], { part, min, max }: Extract<ExpressionNode, { kind: 'repeat' }>, isBackward: boolean): void {
    if (max === 0) this.#count();
    for (let round = 0; round < min; round += 1) this.#append(instructions, part, isBackward);
    for (let round = max < 0 ? 1 : max - min; round > 0; round -= 1) {
      const start = instructions.length;
      const split = this.#push(instructions, { op: 'split', to: 0 as number });
      this.#append(instructions, part, isBackward);
      if (max < 0) this.#push(instructions, { op: 'jump', to: start });
      split.to = instructions.length;
    }
  }
}

/** Why a text is no pattern. Null if it is one. */
export function faultOfNamePattern(text: string): string | null {
  const pattern = tryNamePattern(text);
  return typeof pattern === 'string' ? pattern : null;
}

/** @returns the pattern, or why the text is none. */
export function tryNamePattern(text: string): NamePattern | string {
  try {
    return new NamePattern(text);
  } catch (error) {
    if (error instanceof ExpressionFault) return error.message;
    throw error;
  }
}

/** The pattern that matches exactly this text. */
export function escapePattern(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|\-:=!<]/g, '\\$&');
}

/** @returns 1 for each position at which the program reaches its end. */
function run({ instructions, isBackward }: Program, points: readonly number[], looks: readonly Uint8Array[]): Uint8Array {
  const { length } = points;
  const matches = new Uint8Array(length + 1);
  const visitedAt = new Int32Array(instructions.length).fill(-1);
  let pending: number[] = [];
  for (let step = 0; step <= length; step += 1) {
    const at = isBackward ? length - step : step;
    const point = step === length ? -1 : points[isBackward ? at - 1 : at];
    const next: number[] = [];
    for (let counter: number | undefined = 0; counter !== undefined; counter = pending.pop()) {
      if (visitedAt[counter] === step) continue;
      visitedAt[counter] = step;
      const instruction = instructions[counter];
      if (instruction.op === 'match') matches[at] = 1;
      else if (instruction.op === 'set') {
        if (point >= 0 && isIn(instruction.set, point)) next.push(counter + 1);
      } else follow(instruction, counter, at, length, looks, pending);
    }
    pending = next;
  }
  return matches;
}

/** Adds the instructions that one leads to without reading a character. */
function follow(instruction: Instruction, counter: number, at: number, end: number, looks: readonly Uint8Array[], pending: number[]): void {
  switch (instruction.op) {
    case 'split':
      pending.push(instruction.to, counter + 1);
      return;
    case 'jump':
      pending.push(instruction.to);
      return;
    case 'look':
      if ((looks[instruction.program][at] === 1) !== instruction.isNegated) pending.push(counter + 1);
      return;
    default:
      if (at === (instruction.op === 'begin' ? 0 : end)) pending.push(counter + 1);
  }
}

function isIn({ ranges, isNegated }: CharacterSet, point: number): boolean {
  for (let i = 0; i < ranges.length; i += 2) if (point >= ranges[i] && point <= ranges[i + 1]) return !isNegated;
  return isNegated;
}
