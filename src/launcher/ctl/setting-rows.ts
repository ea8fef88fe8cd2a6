import type { SettingRow } from '../../admin/questions/node.js';

/*
  Settings as rows of a table. A list of tables, such as that of bridges, has a row for each field that says something:

    mqtt.bridges             1 entry                                        []  server.toml:20:1  immediately
    mqtt.bridges.0.name      "north"
    mqtt.bridges.0.url       "mqtt://broker.example.com:1883"
    mqtt.bridges.0.topics.0  {"direction":"out","filter":"site/#","qos":1}
*/

type Table = Readonly<Record<string, unknown>>;

/** The first row has all columns: name, value, default, source, and when a change takes effect. */
export function settingRows({ name, value, default: usual, where, source, needsRestart }: SettingRow): readonly (readonly string[])[] {
  const first = [name, valueText(value), valueText(usual), where === '' ? source : where, needsRestart ? 'after a restart' : 'immediately'];
  const fields = tablesOf(value).flatMap((table, at) =>
    Object.entries(table).map(([field, inside]) => [`${name}.${at}.${field}`, inside] as const),
  );
  return [first, ...fields.flatMap(([path, inside]) => fieldRows(path, inside))];
}

/** A table in a table is one row. */
function fieldRows(path: string, value: unknown): readonly (readonly string[])[] {
  const tables = tablesOf(value);
  if (tables.length > 0) return tables.map((table, at) => [`${path}.${at}`, JSON.stringify(withoutEmpty(table))]);
  return isEmpty(value) ? [] : [[path, JSON.stringify(value)]];
}

function valueText(value: unknown): string {
  const { length } = tablesOf(value);
  return length === 0 ? JSON.stringify(value) : `${length} ${length === 1 ? 'entry' : 'entries'}`;
}

/** Empty: it is no list of tables, or has none. */
function tablesOf(value: unknown): readonly Table[] {
  return Array.isArray(value) && value.every(isTable) ? value : [];
}

function isTable(value: unknown): value is Table {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function withoutEmpty(table: Table): Table {
  return Object.fromEntries(Object.entries(table).filter(([, value]) => !isEmpty(value)));
}

function isEmpty(value: unknown): boolean {
  return value === '' || (Array.isArray(value) && value.length === 0);
}
