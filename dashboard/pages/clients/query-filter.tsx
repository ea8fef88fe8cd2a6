import type { JSX } from 'preact';
import { FilterField } from '../../parts/form.js';
import { replaceQuery } from '../../shell/route.js';

export interface QueryFilterProps {
  readonly query: URLSearchParams;
  /** The field of the page's address that keeps the text. */
  readonly name: string;
  readonly label: string;
}

export function QueryFilter({ query, name, label }: QueryFilterProps): JSX.Element {
  return <FilterField label={label} value={query.get(name) ?? ''} onFilter={(text) => replaceQuery({ [name]: text })} />;
}

/** The pattern of the API for "contains the text of this filter"; empty if the filter is not set. */
export function containing(query: URLSearchParams, name: string): string {
  return patternOf(query.get(name) ?? '');
}

/** The pattern of the API that finds a text in any case; empty for an empty text. */
export function patternOf(text: string): string {
  return text === '' ? '' : `(?i)*${text}*`;
}
