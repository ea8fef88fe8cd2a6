import type { Compatibility } from '../../base/compatibility.js';
import { matchesFilter } from '../../base/filter-match.js';
import { BadValue, isFields } from '../../base/values.js';
import { compileRule } from '../../rules/compile.js';
import type { CompiledRule, RuleEnvironment, RuleInput, StoredRecord } from '../../rules/ports.js';
import type { ConnectorDefinition } from '../control/ports.js';
import { compatibilityOf } from '../options/compatibility.js';
import type { Row } from '../ports.js';
import { PLAIN_FIELD, valueOfPayload } from '../rows/plain-payload.js';
import { UNPARSED } from '../rows/row.js';
import { filtersOverlap } from './filters.js';
import type { InputStream } from './ports.js';

/* Which records a sink reads, and the rows that it makes of them. A dry run uses the same code. */

const NO_ROWS: readonly Row[] = [];

export class Selection {
  readonly input: RuleInput;
  readonly rule: CompiledRule | null;
  readonly #compatibility: Compatibility;

  /** @throws RuleMistake. */
  constructor(definition: Pick<ConnectorDefinition, 'filters' | 'streams' | 'sql'> & Partial<ConnectorDefinition>) {
    const { filters, streams, sql } = definition;
    this.#compatibility = compatibilityOf(definition);
    this.rule = sql === '' ? null : compileRule(sql, this.#compatibility);
    this.input = this.rule?.input ?? { filters, streams };
  }

  /** Whether the stream may have matching records. The catch-all stream has a topic's past, even if another stream takes it now. */
  reads(stream: InputStream): boolean {
    const { filters, streams } = this.input;
    if (streams.includes(stream.name)) return true;
    if (stream.isCatchAll) return filters.some((filter) => !filter.startsWith('$events/'));
    return !stream.isAuxiliary && filters.some((filter) => stream.filters.some((held) => filtersOverlap(filter, held)));
  }

  matches({ stream, topic }: StoredRecord): boolean {
    if (topic !== null) for (const filter of this.input.filters) if (matchesFilter(filter, topic)) return true;
    return this.input.streams.includes(stream);
  }

  /** @param isRaw the payload is passed on, so it need not have fields. @throws BadValue. */
  rowsOf(record: StoredRecord, environment: RuleEnvironment, isRaw: boolean): readonly Row[] {
    const compatibility = this.#compatibility;
    if (this.rule !== null)
      return this.rule.run(record, environment).map((fields, index) => ({ record, index, isPlain: false, fields, compatibility }));
    if (isRaw) return [{ record, index: 0, isPlain: true, fields: UNPARSED, compatibility }];
    // A tombstone, or the message that clears a retained one, has nothing to write.
    if (record.value === null || (record.value.length === 0 && record.isRetained)) return NO_ROWS;
    const value = environment.schemas.decodeRecord(record) ?? valueOfPayload(record.value);
    if (compatibility === '0.9' && !isFields(value))
      throw new BadValue('the payload is not a JSON object; a rule can give its value a name, and so does compatibility=0.11');
    const fields = isFields(value) ? value : { [PLAIN_FIELD]: value };
    return [{ record, index: 0, isPlain: true, fields, compatibility }];
  }
}
