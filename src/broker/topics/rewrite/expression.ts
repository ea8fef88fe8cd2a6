import { type Matcher, RE2JS, RE2JSException } from 're2js';
import { ExpressionFault, type ExpressionNode, parseExpression } from '../../../base/expression-syntax.js';

/*
  A regular expression in JavaScript's syntax that RE2 matches, in time linear in the text: no rule and no topic can stall a shard.

  RE2's own syntax gives other meanings to `.`, `\s` and `[[:x:]]`, so it gets the parsed expression with every set of characters written
  out. Two things differ from JavaScript: a group inside a repetition keeps its last match in a round that passes it by, and a repetition
  of a part that prefers to match nothing, such as `(a*?)+`, may end after an empty round.
*/

export const EXPRESSION_LENGTH_MAX = 1024;
/** Bounds the work of compiling, and the work for each character. */
const SIZE_MAX = 1100;
const TOO_LARGE = 'too large; use fewer or shorter repetitions';
/** This test always holds. It keeps RE2 from optimising an expression that begins with `^`, which takes cubic time. */
const ANYWHERE = '(?:\\b|\\B)';

export class Expression {
  /** Groups that are numbered, from 1. */
  readonly groups: number;
  /** No character of a text takes more steps. */
  readonly stepsMax: number;
  readonly #pattern: { matcher(text: string): Matcher };

  /** @throws ExpressionFault if the text is no expression, or one that is not supported. */
  constructor(text: string) {
    if (text.length > EXPRESSION_LENGTH_MAX) throw new ExpressionFault(`longer than ${EXPRESSION_LENGTH_MAX} characters`);
    const { tree, groups } = parseExpression(text);
    if (sizeOf(tree) > SIZE_MAX) throw new ExpressionFault(TOO_LARGE);
    this.groups = groups;
    try {
      const pattern = RE2JS.compile(`${ANYWHERE}(?:${inRe2Syntax(tree)})`);
      this.#pattern = pattern;
      this.stepsMax = pattern.programSize();
    } catch (cause) {
      if (!(cause instanceof RE2JSException)) throw cause;
      throw new ExpressionFault(TOO_LARGE, { cause });
    }
  }

  /** Returns the first match and the text of each group that took part in it, or null if there is no match. */
  match(text: string): readonly (string | undefined)[] | null {
    const matcher = this.#pattern.matcher(text);
    if (!matcher.find()) return null;
    return Array.from({ length: this.groups + 1 }, (_, group) => matcher.group(group) ?? undefined);
  }
}

/** Estimates the instructions of the compiled expression, in which counted repetitions are written out. */
function sizeOf(node: ExpressionNode): number {
  switch (node.kind) {
    case 'empty':
      return 0;
    case 'group':
      return sizeOf(node.part) + 2;
    case 'sequence':
    case 'alternatives':
      return node.parts.reduce((sum, part) => sum + sizeOf(part), node.kind === 'sequence' ? 0 : node.parts.length);
    case 'repeat': {
      const size = sizeOf(node.part);
      return node.min * size + (node.max < 0 ? 1 : node.max - node.min) * (size + 1);
    }
    default:
      return 1;
  }
}

function inRe2Syntax(node: ExpressionNode): string {
  switch (node.kind) {
    case 'begin':
      return '^';
    case 'end':
      return '$';
    case 'set': {
      const { ranges, isNegated } = node.set;
      if (ranges.length === 0) return isNegated ? '(?s:.)' : '[^\\x00-\\x{10ffff}]';
      return `[${isNegated ? '^' : ''}${ranges.map((point, at) => `${at % 2 === 0 ? '' : '-'}\\x{${point.toString(16)}}`).join('')}]`;
    }
    case 'group':
      return `(${inRe2Syntax(node.part)})`;
    case 'sequence':
      return node.parts.map(inRe2Syntax).join('');
    case 'alternatives':
      return `(?:${node.parts.map(inRe2Syntax).join('|')})`;
    case 'repeat': {
      // RE2 refuses counts above 1,000, even of nothing.
      const counts = sizeOf(node.part) === 0 ? '0' : `${node.min},${node.max < 0 ? '' : node.max}`;
      return `(?:${inRe2Syntax(node.part)}){${counts}}${node.isGreedy ? '' : '?'}`;
    }
    default:
      return '';
  }
}
