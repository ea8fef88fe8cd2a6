import { matchesFilter } from '../../base/filter-match.js';
import { isFields } from '../../base/values.js';
import { compileRule } from '../../rules/compile.js';
import type { CompiledRule, RuleEnvironment, RuleInput, StoredRecord } from '../../rules/ports.js';
import type { ConnectorDefinition } from '../control/ports.js';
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

  /** @throws RuleMistake. */
  constructor(definition: Pick<ConnectorDefinition, 'filters' | 'streams' | 'sql'>) {
    const { filters, streams, sql } = definition;
    this.rule = sql === '' ? null : compileRule(sql);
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
    if (this.rule !== null) return this.rule.run(record, environment).map((fields, index) => ({ record, index, isPlain: false, fields }));
    if (isRaw) return [{ record, index: 0, isPlain: true, fields: UNPARSED }];
    // A tombstone, or the message that clears a retained one, has nothing to write.
    if (record.value === null || (record.value.length === 0 && record.isRetained)) return NO_ROWS;
    const value = environment.schemas.decodeRecord(record) ?? valueOfPayload(record.value);
    const fields = isFields(value) ? value : { [PLAIN_FIELD]: value };
    return [{ record, index: 0, isPlain: true, fields }];
  }
}
