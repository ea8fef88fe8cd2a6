import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { Icon } from '../parts/icon.js';
import { t } from '../texts/texts.js';
import { MENU_GROUPS, type PageEntry, pagesNow } from './pages.js';
import { linkTo } from './route.js';

export interface MenuProps {
  readonly current: PageEntry | undefined;
  /** On a narrow screen the menu is hidden until its button opens it. */
  readonly isOpen: boolean;
  readonly activeAlarms: number;
}

export function Menu({ current, isOpen, activeAlarms }: MenuProps): JSX.Element {
  const menu = useRef<HTMLElement>(null);
  // The menu precedes the bar in the tab order, so that the bar is close to the page. Its button therefore has to pass the focus on.
  useEffect(() => {
    if (isOpen) menu.current?.querySelector('a')?.focus();
  }, [isOpen]);
  return (
    <nav ref={menu} class={isOpen ? 'side open' : 'side'} aria-label={t.shell.pages}>
      {MENU_GROUPS.map((group) => {
        const pages = pagesNow().filter((page) => page.group === group);
        return (
          pages.length > 0 && (
            <div key={group}>
              <p id={`menu-${group}`}>{t.shell.groups[group]}</p>
              <ul aria-labelledby={`menu-${group}`}>
                {pages.map((page) => (
                  <li key={page.name}>
                    <a href={linkTo([page.name])} aria-current={page === current ? 'page' : undefined}>
                      <Icon name={page.icon} />
                      {page.title}
                      {page.name === 'alarms' && activeAlarms > 0 && (
                        <span class="badge bad" aria-hidden="true">
                          {activeAlarms}
                        </span>
                      )}
                    </a>
                  </li>
                ))}
              </ul>
            </div>
          )
        );
      })}
    </nav>
  );
}
