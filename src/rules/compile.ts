import { BadValue, type Fields, isFields, ownField, type Value } from '../base/values.js';
import { Evaluation, PENDING } from './evaluation.js';
import { ExpressionCompiler } from './expressions.js';
import { EVENT_PREFIX, inputOf, isBirth, isInInput, withBirths } from './input.js';
import type { CompiledRule } from './ports.js';
import { addRecordFields, ORIGIN_NAMES } from './record-fields.js';
import { parseRule } from './syntax/parser.js';
import { mistakeAt } from './syntax/tokens.js';
import type { Selection, Statement } from './syntax/tree.js';
import { COST } from './values/budget.js';
import { isAbsent, mismatch } from './values/conversions.js';
import { detachedFields, namesOf, setField, withValueAt } from './values/maps.js';

const ROWS_MAX = 10_000;
/** Limits of the rows of one record, as JSON. */
const OUTPUT_BYTES_MIN = 4 * 2 ** 20;
const OUTPUT_BYTES_PER_BYTE = 16;
const OUTPUT_BYTES_MAX = 32 * 2 ** 20;
/** Rows that are this much smaller than the work behind them may be slices of large intermediate values. */
const DETACH_FACTOR = 16;
const NO_ROWS: readonly Fields[] = [];

type MakeRows = (evaluation: Evaluation) => readonly Fields[];
type AddFields = (row: Record<string, Value>, evaluation: Evaluation) => void;

/** @throws RuleMistake. */
export function compileRule(sql: string): CompiledRule {
  const statement = parseRule(sql);
  const selected = inputOf(sql, statement.sources);
  const compiler = new ExpressionCompiler(sql);
  const makeRows = statement.each.length === 0 ? compileSelect(statement, compiler) : compileForeach(statement, compiler, sql);
  const { patterns, slotCount, calledFunctions } = compiler;
  const needsBirths = calledFunctions.has('spb_decode') || calledFunctions.has('sparkplug_decode');
  const eventFilters = selected.filters.filter((filter) => filter.startsWith(EVENT_PREFIX)).length;
  return {
    input: needsBirths ? withBirths(selected) : selected,
    usesOrigin: (compiler.usesOrigin || statement.fields.includes('*')) && eventFilters < selected.filters.length + selected.streams.length,
    needsBirths,
    unknownNames: eventFilters > 0 ? [] : [...compiler.unknownNames],
    run(record, environment) {
      const { topic, value } = record;
      const imitatesEvent = eventFilters > 0 && !record.isEvent && topic?.startsWith(EVENT_PREFIX);
      if (imitatesEvent) return NO_ROWS;
      if (needsBirths && isBirth(topic)) {
        if (value !== null) environment.schemas.decodeSparkplug(topic, value, environment.memory);
        if (!isInInput(selected, record)) return NO_ROWS;
      }
      const evaluation = new Evaluation(record, environment, patterns, slotCount);
      try {
        return withinLimits(makeRows(evaluation), evaluation);
      } catch (error) {
        const { site } = evaluation;
        if (!(error instanceof BadValue) || site === null) throw error;
        throw new BadValue(mistakeAt(sql, site.at, `${site.name}: ${error.message}`).message, { cause: error });
      }
    },
  };
}

function withinLimits(rows: readonly Fields[], evaluation: Evaluation): readonly Fields[] {
  const bytesMax = Math.min(OUTPUT_BYTES_MIN + OUTPUT_BYTES_PER_BYTE * (evaluation.record.value?.length ?? 0), OUTPUT_BYTES_MAX);
  let bytes = 0;
  for (const row of rows) bytes += evaluation.weigh(row);
  if (bytes > bytesMax) throw new BadValue(`the rows of this message exceed its limit of ${bytesMax} bytes`);
  return evaluation.spent > DETACH_FACTOR * bytes + COST.setup ? rows.map(detachedFields) : rows;
}

function compileSelect({ fields, where }: Statement, compiler: ExpressionCompiler): MakeRows {
  const adders = fields.map((field) => (field === '*' ? addRecordFields : compileField(field, compiler)));
  const isSelected = compiler.condition(where);
  return (evaluation) => (isSelected(evaluation) ? [rowOf(adders, evaluation)] : NO_ROWS);
}

function compileForeach({ each, fields, incase, where }: Statement, compiler: ExpressionCompiler, sql: string): MakeRows {
  const leading = each.slice(0, -1).map((selection) => compileField(selection, compiler));
  const { expression, alias } = each[each.length - 1];
  if (alias !== null && alias.length > 1) throw mistakeAt(sql, expression.at, 'the name for the items of FOREACH cannot contain a dot');
  const itemName = alias?.[0] ?? 'item';
  const readItems = compiler.compile(expression);
  const isSelected = compiler.condition(where);
  const { slotCount: outerSlots, nodeCount: outerNodes } = compiler;

  compiler.defineItem(itemName);
  const addItem: AddFields = (row, { item }) => setField(row, itemName, item);
  const addEverything: AddFields = (row, evaluation) => {
    evaluation.spend(leading.length * COST.field);
    for (const add of [addRecordFields, ...leading, addItem]) add(row, evaluation);
  };
  const adders = fields.map((field) => (field === '*' ? addEverything : compileField(field, compiler)));
  if (adders.length === 0) adders.push(addRecordFields, replacePayloadByItem, addItem);
  const isKept = compiler.condition(incase);
  const itemCost = (compiler.nodeCount - outerNodes + 1) * COST.item;

  return (evaluation) => {
    if (!isSelected(evaluation)) return NO_ROWS;
    const items = evaluation.structureOf(readItems(evaluation));
    if (isAbsent(items)) return NO_ROWS;
    if (!Array.isArray(items)) return mismatch('an array after FOREACH', items);
    const rows: Fields[] = [];
    for (const item of items) {
      evaluation.spend(itemCost);
      evaluation.item = item;
      evaluation.slots.fill(PENDING, outerSlots);
      if (isKept(evaluation)) rows.push(rowOf(adders, evaluation));
      if (rows.length > ROWS_MAX) throw new BadValue(`FOREACH gives more than ${ROWS_MAX} rows for this message`);
    }
    return rows;
  };
}

/** An item is part of the payload, so it must not supply `clientid`. */
function replacePayloadByItem(row: Record<string, Value>, evaluation: Evaluation): void {
  const { item } = evaluation;
  delete row.payload;
  if (isFields(item)) for (const name of namesOf(item, evaluation)) if (!ORIGIN_NAMES.includes(name)) setField(row, name, item[name]);
}

function rowOf(adders: readonly AddFields[], evaluation: Evaluation): Fields {
  const row: Record<string, Value> = {};
  for (const add of adders) add(row, evaluation);
  return row;
}

function compileField(selection: Selection, compiler: ExpressionCompiler): AddFields {
  const { expression, alias } = selection;
  const read = alias === null ? compiler.compileOnce(expression) : compiler.define(expression, alias);
  const [name, ...inner] = alias ?? defaultPathOf(selection);
  if (inner.length === 0) return (row, evaluation) => setField(row, name, read(evaluation));
  return (row, evaluation) =>
    setField(row, name, withValueAt(evaluation.structureOf(ownField(row, name)), inner, read(evaluation), evaluation));
}

/** Without AS, `payload.a` keeps its path, and any other expression is named by its text. */
function defaultPathOf({ expression, text }: Selection): readonly string[] {
  if (expression.kind === 'name') return [expression.name];
  if (expression.kind !== 'path' || expression.root.kind !== 'name') return [text];
  const { root, steps } = expression;
  return steps.every((step) => step.kind === 'field') ? [root.name, ...steps.map(({ name }) => name)] : [text];
}
