import { checkFilter } from '../../../broker/topics/names/topic-syntax.js';
import { QOS0_OPTION } from '../../../connectors/delivery/delivery-options.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { inputOf, withBirths } from '../../../rules/input.js';
import { type RuleInput, RuleMistake } from '../../../rules/ports.js';
import { parseRule } from '../../../rules/syntax/parser.js';
import { definitionOf } from './plans.js';

/** The gRPC service `Catalogue` stores filters unchecked. */
const LEVELS_MAX = 65_535;

/**
 * Lists what the sinks of a tenant read with any QoS. Each shard derives it from the catalogue, so it follows every way of changing a sink
 * or a rule. A sink that is paused or misconfigured counts, because it goes on from its position later.
 */
export function sinkInputsOf(reader: CatalogueReader, tenant: string, nowMs: number): RuleInput[] {
  return reader.list('connector', { tenant, limit: RECORDS_MAX.connector }).flatMap((record) => {
    const definition = record.type === 'sink' ? definitionOf(record) : null;
    if (definition === null || typeof definition === 'string') return [];
    const { filters, streams, rule, options, untilMs } = definition;
    if (QOS0_OPTION.safeParse(options.qos0).data === false || (untilMs !== null && untilMs <= nowMs)) return [];
    const sql = rule === '' ? definition.sql : (reader.get('rule', { tenant, name: rule })?.sql ?? '');
    return sql === '' ? [{ filters: filters.filter((filter) => checkFilter(filter, LEVELS_MAX) === 'ok'), streams }] : inputsOfSql(sql);
  });
}

/** Parses the rule without compiling it, so Sparkplug's births are included whether or not the rule decodes them. */
function inputsOfSql(sql: string): RuleInput[] {
  try {
    return [withBirths(inputOf(sql, parseRule(sql).sources))];
  } catch (error) {
    if (!(error instanceof RuleMistake)) throw error;
    return []; // The sink reports the mistake.
  }
}
