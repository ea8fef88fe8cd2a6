import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { encodeRequest } from '../api/ask.js';
import type { Checked, FieldsOf, Operation, ResponseOf } from '../api/fields.js';
import { type Answered, useResponse } from '../api/use-answer.js';
import { t } from '../texts/texts.js';
import { ProblemNotice } from './notice.js';
import { count } from './numbers.js';
import { Silent } from './page.js';
import { Table, type TableProps } from './table.js';

/*
  A list of the API, page by page: the server sorts and filters, the browser never has more than one page.

    const list = useList('client-list', { match, sort }, 5000);
    <List list={list} caption=... columns=... keyOf=... />
*/

export const ROWS = 50;

interface PageOfRows<Row> {
  readonly items: readonly Row[];
  readonly next: string | null;
  readonly silent?: readonly number[];
  /** How many match; a list that does not count has none. */
  readonly total?: number;
}

export interface ListState<Row> extends Answered<PageOfRows<Row>> {
  /** Where the pages before this one began. */
  readonly before: readonly string[];
  readonly goTo: (places: readonly string[]) => void;
  readonly limit: number;
}

type ListOperation = { [Name in Operation]: ResponseOf<Name> extends PageOfRows<unknown> ? Name : never }[Operation];
type RowOf<Page> = Page extends PageOfRows<infer Row> ? Row : never;

/** @param everyMs the interval at which the list is reloaded. */
export function useList<Name extends ListOperation, const Given extends FieldsOf<Name>>(
  name: Name | null,
  fields: Checked<Name, Given>,
  everyMs = 0,
  limit: number = ROWS,
): ListState<RowOf<ResponseOf<Name>>> {
  const asked = JSON.stringify([name, fields]);
  const [place, setPlace] = useState<{ readonly asked: string; readonly before: readonly string[] }>({ asked, before: [] });
  const before = place.asked === asked ? place.before : []; // Another filter or order begins at its first page.
  const request = name && encodeRequest(name, { ...fields, limit, after: before.at(-1) });
  const answered = useResponse<PageOfRows<RowOf<ResponseOf<Name>>>>(request, everyMs);
  return { ...answered, before, limit, goTo: (places) => setPlace({ asked, before: places }) };
}

export type ListProps<Row> = Omit<TableProps<Row>, 'rows'> & {
  readonly list: ListState<Row>;
  /** Above the table, beside the number of rows: fields that filter. */
  readonly filters?: ComponentChildren;
  /** The first rows are all that it is about: without a word on pages. */
  readonly isShort?: boolean;
};

export function List<Row>({ list, filters, isShort = false, ...table }: ListProps<Row>): JSX.Element {
  const { value, problem, before, goTo, limit } = list;
  const first = before.length * limit + 1;
  const length = value?.items.length ?? 0;
  const next = value?.next ?? null;
  const hasPages = before.length > 0 || next !== null;
  return (
    <div class="list">
      {filters && <div class="filters">{filters}</div>}
      <ProblemNotice problem={problem} />
      <Silent of={value} />
      <Table {...table} rows={value?.items ?? null} />
      {!isShort && value !== null && (hasPages || (length > 0 && value.total !== undefined)) && (
        <nav class="pages" aria-label={t.parts.pagesOf(table.caption)}>
          <span>{t.parts.rowsOf(count(first), count(first + length - 1), value.total === undefined ? null : count(value.total))}</span>
          {hasPages && (
            <>
              <Step isOff={before.length === 0} onStep={() => goTo(before.slice(0, -1))}>
                {t.parts.previous}
              </Step>
              <Step isOff={next === null} onStep={() => next !== null && goTo([...before, next])}>
                {t.parts.next}
              </Step>
            </>
          )}
        </nav>
      )}
    </div>
  );
}

export interface StepProps {
  /** It does nothing now. */
  readonly isOff: boolean;
  readonly onStep: () => void;
  readonly children: ComponentChildren;
}

/** From one page of rows to another. It keeps the focus while it does nothing, so that the keyboard can go on from there. */
export function Step({ isOff, onStep, children }: StepProps): JSX.Element {
  return (
    <button type="button" aria-disabled={isOff} onClick={() => !isOff && onStep()}>
      {children}
    </button>
  );
}
