import { useLayoutEffect, useState } from 'preact/hooks';

/* Where the page is: `#/clients/default/sensor-7?sort=drops` is path ['clients', 'default', 'sensor-7'] and query { sort: 'drops' }. */

export interface Route {
  readonly path: readonly string[];
  readonly query: URLSearchParams;
}

/** What a page is given: the parts of the address behind its name, and the query. */
export interface PlaceProps {
  readonly rest: readonly string[];
  readonly query: URLSearchParams;
}

export function routeOf(hash: string): Route {
  const [path, query = ''] = hash.replace(/^#\/?/, '').split(/\?(.*)/s);
  return { path: path.split('/').map(decoded), query: new URLSearchParams(query) };
}

/** @param path its parts, as they are. */
export function linkTo(path: readonly string[], query: Readonly<Record<string, string | number | boolean>> = {}): string {
  const fields = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) if (value !== '' && value !== false) fields.set(name, String(value));
  const rest = fields.size === 0 ? '' : `?${fields}`;
  return `#/${path.map((part) => encodeURIComponent(part.toWellFormed())).join('/')}${rest}`;
}

export function goTo(link: string): void {
  location.hash = link;
}

/** Other fields of the query, at the same place; the way back leads to where one was before. */
export function replaceQuery(changes: Readonly<Record<string, string | number | boolean>>): void {
  const { path, query } = routeOf(location.hash);
  const next = { ...Object.fromEntries(query), ...changes };
  history.replaceState(null, '', linkTo(path, next));
  window.dispatchEvent(new HashChangeEvent('hashchange'));
}

export function useRoute(): Route {
  const [route, setRoute] = useState(() => routeOf(location.hash));
  // An ordinary effect runs after the next paint, and would miss a change of the address before that.
  useLayoutEffect(() => {
    const onHash = (): void => setRoute(routeOf(location.hash));
    window.addEventListener('hashchange', onHash);
    return () => window.removeEventListener('hashchange', onHash);
  }, []);
  return route;
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // Somebody typed a lone %.
  }
}
