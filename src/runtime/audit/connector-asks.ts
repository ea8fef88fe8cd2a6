import { shownPartOfUrl } from '../../base/connector-url.js';

/* Requests about connectors and secrets reach the audit log unchecked. A misspelled field may hold a secret, so only known ones are shown. */

const SHOWN_FIELDS: ReadonlySet<string> = new Set([
  ...['tenant', 'name', 'filters', 'streams', 'sql', 'rule', 'from', 'until', 'through'],
  ...['isConfined', 'isPaused', 'isUrlSecret', 'shouldTest'],
]);

export function isAboutConnectors(question: string): boolean {
  return /^(?:sink|source|secret)-/.test(question);
}

export function shownConnectorAsk(ask: object, hidden: string): object {
  const shownField = (name: string, value: unknown): unknown => {
    if (SHOWN_FIELDS.has(name)) return value;
    if (name === 'url') return shownPartOfUrl(value) ?? hidden;
    const isTable = (name === 'options' || name === 'secrets') && typeof value === 'object' && value !== null;
    return isTable ? Object.keys(value).map((key) => (/^[\w.-]+$/.test(key) ? key : hidden)) : hidden;
  };
  return Object.fromEntries(Object.entries(ask).map(([name, value]) => [name, shownField(name, value)]));
}
