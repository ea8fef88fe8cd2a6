import type { JSX } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { whenSignedOut } from '../api/ask.js';
import type { Operator } from '../api/operations.js';
import { presenceNow, whenPresenceChanges } from '../api/presence.js';
import { useAnswer } from '../api/use-answer.js';
import { Icon, Mark } from '../parts/icon.js';
import { timeOfDay } from '../parts/numbers.js';
import { Page } from '../parts/page.js';
import { t } from '../texts/texts.js';
import { Account } from './account.js';
import { Health } from './health.js';
import { Menu } from './menu.js';
import { findOperator, isOfAll } from './operator.js';
import { type PageEntry, pagesNow } from './pages.js';
import { linkTo, useRoute } from './route.js';
import { Search } from './search.js';
import { SignIn } from './sign-in.js';
import { useTenant } from './tenant.js';
import { TenantSelector } from './tenant-selector.js';

const HEALTH_MS = 5000;

/** Everything around a page. */
export function Shell(): JSX.Element {
  /** Undefined: not known yet. */
  const [operator, setOperator] = useState<Operator | null | undefined>(undefined);
  useEffect(() => {
    whenSignedOut(() => setOperator(null));
    const find = (): void => void findOperator().then(setOperator, () => {}); // The notice says that the server is away.
    find();
    return whenPresenceChanges(({ isAway }) => {
      if (!isAway) find();
    });
  }, []);
  return (
    <>
      <AwayNotice />
      {operator === undefined && <p class="wait">{t.signIn.wait}</p>}
      {operator === null && <SignIn onSignedIn={setOperator} />}
      {operator && <Inside operator={operator} onSignOut={() => setOperator(null)} />}
    </>
  );
}

function AwayNotice(): JSX.Element {
  const [presence, setPresence] = useState(presenceNow);
  useLayoutEffect(() => whenPresenceChanges(setPresence), []);
  return <div role="alert">{presence.isAway && <p class="away">{t.shell.away(timeOfDay(presence.sinceMs))}</p>}</div>;
}

function Inside({ operator, onSignOut }: { readonly operator: Operator; readonly onSignOut: () => void }): JSX.Element {
  const { path, query } = useRoute();
  const [isOpen, setIsOpen] = useState(false);
  const overview = useAnswer(isOfAll() ? 'overview' : null, {}, { everyMs: HEALTH_MS });
  const address = JSON.stringify(path);
  useEffect(() => setIsOpen(false), [address]);
  const [name = '', ...rest] = path;
  // A link that stayed in the address would sign in again after signing out.
  useLayoutEffect(() => {
    if (name === 'link') history.replaceState(null, '', '#/');
  }, [path]);
  const entry = pagesNow().find((page) => page.name === (name || 'overview') || (name === 'link' && page.name === 'overview'));
  // The same element again spares the page from rendering whenever the health is refreshed. Another tenant renders it anew.
  const tenant = useTenant();
  const place = useMemo(
    () => <Place key={`${address} ${tenant}`} entry={entry} rest={name === 'link' ? [] : rest} query={query} />,
    [query, tenant],
  );
  return (
    <div class="shell">
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        {t.shell.skip}
      </button>
      <Menu current={entry} isOpen={isOpen} activeAlarms={overview.value?.alarms ?? 0} />
      <header class="bar">
        <button type="button" class="menu" aria-label={t.shell.menu} aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
          <Icon name="menu" />
        </button>
        <a class="brand" href={linkTo(['overview'])}>
          <Mark />
          RobustMQ
        </a>
        <Search />
        {(isOfAll() || operator.grants !== undefined) && <TenantSelector />}
        {isOfAll() && <Health overview={overview.value} isStale={overview.problem !== null} />}
        <Account operator={operator} onSignOut={onSignOut} />
      </header>
      <main id="main" tabIndex={-1}>
        {place}
      </main>
    </div>
  );
}

interface PlaceOfEntry {
  readonly entry: PageEntry | undefined;
  readonly rest: readonly string[];
  readonly query: URLSearchParams;
}

function Place({ entry, rest, query }: PlaceOfEntry): JSX.Element {
  const [error] = useErrorBoundary();
  const Shown = rest.length === 0 ? entry?.list : entry?.one;
  if (error !== undefined)
    return (
      <Page title={t.shell.failed}>
        <p>{t.shell.failedAbout}</p>
        <pre>{String(error)}</pre>
      </Page>
    );
  if (Shown === undefined)
    return (
      <Page title={t.shell.notFound}>
        <p>{t.shell.notFoundAbout}</p>
      </Page>
    );
  return <Shown rest={rest} query={query} />;
}
