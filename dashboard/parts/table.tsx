import type { ComponentChildren, JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { t } from '../texts/texts.js';

/*
  A real table. The first column is the header of its row, and mostly a link. On a phone, rows with many columns stack as cards.

    <Table caption="Clients" rows={items} keyOf={(row) => row.clientId} columns={[
      { name: 'Client', cell: (row) => row.clientId },
      { name: 'Drops', cell: (row) => count(row.drops), isNumber: true, sort: 'drops' },
    ]} />
*/

/** As many links and buttons one would not press Tab through to get behind them. */
const ROWS_MANY = 10;
/** This many short columns fit side by side on a phone. */
const NARROW_COLUMNS_MAX = 3;

export interface Column<Row> {
  readonly name: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Right-aligned, digits below each other. */
  readonly isNumber?: boolean;
  /** Word of the API for this order; the header is a button then. */
  readonly sort?: string;
  /** Left out where there is little room. */
  readonly isExtra?: boolean;
  /** Long text, such as a payload. It gets a line of its own when rows stack. */
  readonly isWide?: boolean;
  /** Buttons. They are aligned to the right, and only screen readers get the name of the column. */
  readonly isActions?: boolean;
}

export interface TableProps<Row> {
  readonly caption: string;
  /** Null: not known yet. */
  readonly rows: readonly Row[] | null;
  readonly columns: readonly Column<Row>[];
  readonly keyOf: (row: Row) => string;
  /** Instead of no rows. */
  readonly empty?: ComponentChildren;
  readonly sort?: string;
  readonly onSort?: (sort: string) => void;
  /** Largest values come first in all orders but that of names. */
  readonly isAscending?: (sort: string) => boolean;
}

export function Table<Row>(props: TableProps<Row>): JSX.Element {
  const { caption, rows, columns, keyOf, empty = t.parts.nothing } = props;
  const end = useRef<HTMLSpanElement>(null);
  const isStacking = columns.filter(({ isExtra }) => !isExtra).length > NARROW_COLUMNS_MAX || columns.some(({ isWide }) => isWide);
  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset is for fields.
    // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to do so by keyboard too.
    <div class="table" role="group" tabIndex={0} aria-label={caption}>
      {rows !== null && rows.length > ROWS_MANY && (
        <button type="button" class="skip" onClick={() => end.current?.focus()}>
          {t.parts.skipRows}
        </button>
      )}
      <table class={isStacking ? 'stacking' : ''} aria-busy={rows === null} hidden={rows?.length === 0}>
        <caption>{caption}</caption>
        <thead>
          <tr>
            {columns.map((column) => (
              <Header key={column.name} column={column} table={props} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows?.map((row) => (
            <tr key={keyOf(row)}>
              {columns.map((column, place) => {
                const name = classOf(column);
                const cell = column.cell(row);
                return place === 0 ? (
                  <th key={column.name} scope="row" class={name}>
                    {cell}
                  </th>
                ) : (
                  <td key={column.name} class={name} data-label={column.name}>
                    {cell}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
      {rows === null && <p class="quiet empty">{t.parts.loading}</p>}
      {rows?.length === 0 && <div class="quiet empty">{empty}</div>}
      <span ref={end} tabIndex={-1} />
    </div>
  );
}

function Header<Row>({ column, table }: { readonly column: Column<Row>; readonly table: TableProps<Row> }): JSX.Element {
  const { name, sort } = column;
  const { onSort, isAscending = (word) => word === 'name' } = table;
  if (sort === undefined || onSort === undefined)
    return (
      <th scope="col" class={classOf(column)}>
        {column.isActions ? <span class="unseen">{name}</span> : name}
      </th>
    );
  const isSorted = table.sort === sort;
  const direction = isAscending(sort) ? 'ascending' : 'descending';
  return (
    <th scope="col" class={classOf(column)} aria-sort={isSorted ? direction : 'none'}>
      <button type="button" onClick={() => onSort(sort)}>
        {name}
      </button>
    </th>
  );
}

function classOf<Row>({ isNumber, isExtra, isWide, isActions }: Column<Row>): string {
  return [isNumber && 'number', isExtra && 'extra', isWide && 'wide', isActions && 'row-actions'].filter(Boolean).join(' ');
}
