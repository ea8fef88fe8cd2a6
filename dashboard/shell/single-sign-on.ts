import { ask } from '../api/ask.js';
import { linkTo, routeOf } from './route.js';

/*
  The page's part of single sign-on. src/admin/http/oidc-routes.ts describes the whole flow.

    #/sso?page=...        begins a sign-in
    #/sso/callback?...    has the response of the provider
*/

const PAGE_KEPT_AS = 'page-before-sign-in';

export type Arrival = { readonly step: 'begin' } | { readonly step: 'callback'; readonly query: string };

let arrival: Arrival | null = null;

/** Takes a step of the flow out of the address and the history, and puts in the page that the person wanted. */
export function noteArrival(): void {
  const { path, query } = routeOf(location.hash);
  if (path[0] !== 'sso') return;
  arrival = path[1] === 'callback' ? { step: 'callback', query: String(query) } : { step: 'begin' };
  const page = arrival.step === 'callback' ? sessionStorage.getItem(PAGE_KEPT_AS) : query.get('page');
  history.replaceState(null, '', page?.startsWith('#/') ? page : '#/');
}

/** Returns the step only once, so that signing out does not repeat it. */
export function takeArrival(): Arrival | null {
  const taken = arrival;
  arrival = null;
  return taken;
}

/** @param dashboardUrl where the provider sends the browser back. The cookie must be set there, so the flow begins there too. */
export async function goToProvider(dashboardUrl: string = location.href): Promise<void> {
  if (new URL(dashboardUrl).origin !== location.origin) return location.assign(dashboardUrl + linkTo(['sso'], { page: location.hash }));
  sessionStorage.setItem(PAGE_KEPT_AS, location.hash);
  location.assign((await ask('sso-begin', {})).url);
}
