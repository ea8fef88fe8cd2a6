import { BadValue, type Fields, isFields, ownField, type Value } from '../../base/values.js';
import type { Row } from '../ports.js';
import { asSpelled, PLAIN_FIELD, valueOfPayload } from '../rows/plain-payload.js';
import { isOriginName, isRecordName } from '../rows/row.js';

/** How well a field fits a column. The lowest rank wins, and among equals the first field. */
const RANK = { exact: 0, otherCase: 1, nested: 2, selected: 3, unpacked: 4, none: 5 } as const;

const CACHED_NAMES_MAX = 2000;
const NAME_LENGTH_MAX = 256;

/** What a field's path means for the table. Messages repeat their names, so it is worked out once. */
interface Step {
  /** The names from the row to the field, joined by dots. */
  readonly path: string;
  /** The start of the column names of the fields within it. */
  readonly prefix: string;
  readonly place: number | undefined;
  readonly rank: number;
  /** Null if no column wants a field within it. */
  readonly inner: Map<string, Step> | null;
}

/** The plain name of the column that a field fills: `energy_power` for `ENERGY.Power`, and `switch_0` for `switch:0`. */
export function columnNameOf(path: string): string {
  return path.toLowerCase().replace(/[.:/ -]/g, '_');
}

/** The fields within a rule's output `payload`, which `SELECT *` and `SELECT payload.temp` give. */
export function payloadFieldsOf({ isPlain, fields }: Row): Fields | null {
  const payload = isPlain ? undefined : ownField(fields, 'payload');
  if (payload === undefined) return null;
  try {
    const value = typeof payload === 'string' ? valueOfPayload(payload) : payload;
    return isFields(value) ? value : { [PLAIN_FIELD]: value };
  } catch (error) {
    if (error instanceof BadValue) return null;
    throw error;
  }
}

/** Whether the row is from `SELECT *`, and so has fields that the user never named. */
export function selectsAll({ isPlain, fields }: Row): boolean {
  return !isPlain && Object.hasOwn(fields, 'publish_received_at') && Object.hasOwn(fields, 'flags');
}

/** Finds the field for each column of a table. Each call of `match` overwrites the results of the previous one. */
export class FieldMatcher {
  /** The dotted path of each column's field, or null if it has none. */
  readonly paths: (string | null)[];
  readonly values: Value[];
  readonly keepsPayload: boolean;
  readonly #ranks: number[];
  readonly #exactPlaces: ReadonlyMap<string, number>;
  readonly #foldedPlaces: ReadonlyMap<string, number>;
  readonly #plainPlaces: ReadonlyMap<string, number>;
  readonly #prefixes = new Set<string>();
  readonly #top = rootStep('', RANK.nested);
  readonly #selected = rootStep('payload', RANK.selected);
  readonly #unpacked = rootStep('payload', RANK.unpacked);
  readonly #valuePlace: number | undefined;
  #cachedNames = 0;
  #matches = 0;

  constructor(names: readonly string[]) {
    this.paths = names.map(() => null);
    this.values = names.map(() => undefined);
    this.#ranks = names.map(() => RANK.none);
    this.#exactPlaces = new Map(names.map((name, place) => [name, place]));
    this.#foldedPlaces = new Map(names.map((name, place) => [name.toLowerCase(), place]));
    this.#plainPlaces = new Map(names.map((name, place) => [columnNameOf(name), place]));
    this.keepsPayload = this.#foldedPlaces.has('payload');
    this.#valuePlace = this.#foldedPlaces.get(PLAIN_FIELD);
    for (const name of this.#plainPlaces.keys()) {
      for (let at = name.indexOf('_'); at >= 0; at = name.indexOf('_', at + 1)) this.#prefixes.add(name.slice(0, at + 1));
    }
  }

  /** @returns whether any field has a column. */
  match(row: Row): boolean {
    const { paths, values } = this;
    for (let place = 0; place < paths.length; place += 1) {
      paths[place] = null;
      values[place] = undefined;
      this.#ranks[place] = RANK.none;
    }
    this.#matches = 0;
    this.#visit(row.fields, this.#top);
    // A table that stores a rule's payload whole has not asked for its fields, which could replace defaults such as a serial `id`.
    const inner = this.keepsPayload || this.#matches === paths.length ? null : payloadFieldsOf(row);
    if (inner !== null) {
      const isSelected = inner === row.fields.payload && !selectsAll(row);
      this.#visit(inner, isSelected ? this.#selected : this.#unpacked);
    }
    if (this.#valuePlace !== undefined && (row.isPlain || inner !== null))
      values[this.#valuePlace] = asSpelled(values[this.#valuePlace], row);
    return this.#matches > 0;
  }

  #visit(fields: Fields, parent: Step): void {
    for (const name of Object.keys(fields)) {
      const step = parent.inner?.get(name) ?? this.#addStep(parent, name);
      const { place, rank } = step;
      const value = fields[name];
      if (place !== undefined && rank < this.#ranks[place]) {
        if (this.#ranks[place] === RANK.none) this.#matches += 1;
        this.#ranks[place] = rank;
        this.paths[place] = step.path;
        this.values[place] = value;
      }
      // The items of an array are fields that are named by their indexes.
      if (step.inner !== null && (isFields(value) || Array.isArray(value))) this.#visit(value as Fields, step);
    }
  }

  #addStep(parent: Step, name: string): Step {
    const isTop = parent === this.#top;
    const plain = parent.prefix + columnNameOf(name);
    const exact = isTop ? this.#exactPlaces.get(name) : undefined;
    const folded = isTop ? this.#foldedPlaces.get(name.toLowerCase()) : undefined;
    // No payload supplies the origin. Nor does it replace the record's other facts, unless the rule names the field.
    const isReserved = parent === this.#unpacked ? isRecordName(plain) : isOriginName(plain);
    const otherRank = folded === undefined ? Math.max(parent.rank, RANK.nested) : RANK.otherCase;
    const step: Step = {
      path: isTop ? name : `${parent.path}.${name}`,
      prefix: `${plain}_`,
      place: exact ?? folded ?? (isReserved ? undefined : this.#plainPlaces.get(plain)),
      rank: exact === undefined ? otherRank : RANK.exact,
      inner: this.#prefixes.has(`${plain}_`) ? new Map() : null,
    };
    if (this.#cachedNames < CACHED_NAMES_MAX && name.length <= NAME_LENGTH_MAX) {
      this.#cachedNames += 1;
      parent.inner?.set(name, step);
    }
    return step;
  }
}

function rootStep(path: string, rank: number): Step {
  return { path, prefix: '', place: undefined, rank, inner: new Map() };
}
