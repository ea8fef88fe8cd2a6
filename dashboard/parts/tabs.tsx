import type { JSX } from 'preact';
import { linkTo, routeOf } from '../shell/route.js';
import { count } from './numbers.js';

/*
  The sections of one page. Each tab is a link (`?tab=consumers`), so it can be bookmarked and the back button works.

    const tab = tabOf(query, ['records', 'consumers']);
    <Tabs label="Sections" current={tab} tabs={[{ name: 'records', title: 'Records' }, { name: 'consumers', title: 'Consumers', count: 2 }]} />
*/

export interface Tab {
  readonly name: string;
  readonly title: string;
  /** Shown beside the title. */
  readonly count?: number | null | undefined;
  /** Replaces the default link, for a tab that is a page of its own. */
  readonly link?: string;
}

export interface TabsProps {
  readonly label: string;
  readonly current: string;
  readonly tabs: readonly Tab[];
}

export function Tabs({ label, current, tabs }: TabsProps): JSX.Element {
  const { path } = routeOf(location.hash);
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab) => (
        <a key={tab.name} href={tab.link ?? linkTo(path, { tab: tab.name })} aria-current={tab.name === current}>
          {tab.title}
          {typeof tab.count === 'number' && <span class="badge plain">{count(tab.count)}</span>}
        </a>
      ))}
    </nav>
  );
}

/** Returns the tab that the address names, or the first one. */
export function tabOf<const Name extends string>(query: URLSearchParams, names: readonly Name[]): Name {
  return names.find((name) => name === query.get('tab')) ?? names[0];
}
