import { COMPATIBILITIES, type Compatibility, CURRENT_COMPATIBILITY } from '../../base/compatibility.js';
import type { ConnectorDefinition } from '../control/ports.js';

/* docs/connectors/compatibility.md lists what each compatibility changes. Writers read it from each `Row`. */

type Versioned = Partial<Pick<ConnectorDefinition, 'options' | 'compatibility'>>;

const DEFAULTS_OF_0_9: Readonly<Record<string, string>> = { time_unit: 'ms', time_zone: 'UTC', rounding: 'refuse' };

/** The option `compatibility` overrides the version under which the sink was made. */
export function compatibilityOf({ options, compatibility = CURRENT_COMPATIBILITY }: Versioned): Compatibility {
  return COMPATIBILITIES.find((one) => one === options?.compatibility?.trim()) ?? compatibility;
}

/** Returns the options whose default was different in the sink's version, among those that its type has. */
export function formerDefaultsOf(definition: Versioned, optionNames: readonly string[]): Record<string, string> {
  const defaults = compatibilityOf(definition) === '0.9' ? DEFAULTS_OF_0_9 : {};
  return Object.fromEntries(Object.entries(defaults).filter(([name]) => optionNames.includes(name)));
}
