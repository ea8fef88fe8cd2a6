import type { Value } from '../../base/values.js';
import { instantFormatter } from '../columns/times.js';
import { type PointOptions, type PointTarget, pointReader } from '../line-protocol/points.js';
import type { MappedCell, Row, RowMapping } from '../ports.js';
import { isRecordName, isVouched } from '../rows/row.js';
import { shownValue } from './shown-text.js';
import { faultOf } from './table-mapping.js';

/** Explains the point of a row: its time, its tags and its values. @param encode the writer's conversion, which may refuse the row. */
export function pointMapping(options: PointOptions, target: PointTarget, encode: (row: Row) => unknown): RowMapping {
  const pointOf = pointReader(options, { ...target, takesEmptyPoints: true });
  const format = instantFormatter(target.places);
  const cellsOf = (row: Row): MappedCell[] => {
    const { time, timeField, ...point } = pointOf(row);
    const tags = new Map(point.tags);
    const values = new Map(point.fields);
    const cellOf = (column: string, field: string, value: Value, isTag = false): MappedCell => {
      if (value === undefined) return { column, source: 'none', field: '', value: null };
      const isFact = field === '' || isVouched(field, row, isTag) || (isRecordName(field) && !Object.hasOwn(row.fields, field));
      return { column, source: isFact ? 'record' : 'field', field: isFact ? '' : field, value: shownValue(value) };
    };
    const absent = Object.keys(row.fields).filter((name) => (row.fields[name] ?? null) === null && !isRecordName(name));
    const names = options.fields.length > 0 ? options.fields : [...values.keys(), ...absent.filter((name) => !options.tags.includes(name))];
    return [
      cellOf('(time)', timeField, `${format(time)}Z`),
      ...options.tags.map((name) => cellOf(`${name} (tag)`, name, tags.get(name), true)),
      ...names.map((name) => cellOf(name, name, values.get(name))),
    ];
  };
  return {
    cautions: new Map(),
    map: (row) => {
      const cells: MappedCell[] = [];
      const fault = faultOf(() => {
        for (const cell of cellsOf(row)) cells.push(cell);
        encode(row);
      });
      return { cells, fault };
    },
  };
}
