import type { JSX } from 'preact';
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { TopicTreeRow } from '../../src/admin/questions/topics.js';
import { ask } from '../api/ask.js';
import { patternOf } from '../pages/clients/query-filter.js';
import { protocolName } from '../parts/badge.js';
import { ForeignText } from '../parts/foreign-text.js';
import { rate } from '../parts/numbers.js';
import { t } from '../texts/texts.js';
import { chosenTenant, ownTenant } from './operator.js';
import { pagesNow } from './pages.js';
import { goTo, linkTo } from './route.js';

/* One field that finds pages, and clients and resources of all protocols by name. `/` leads to it from anywhere. */

interface Found {
  readonly kind: string;
  readonly text: string;
  readonly about: string;
  readonly link: string;
  /** Nothing of this name was found yet, so the tenant in the link is a guess. */
  readonly isOffer?: boolean;
}

const OF_EACH = 5;
const PAUSE_MS = 200;
/** Lists that the server cannot filter by a part of a name are read up to this length. */
const UNFILTERED_MAX = 1000;
/** With all tenants selected, the topics of this many are searched. */
const TOPIC_TENANTS_MAX = 20;

export function Search(): JSX.Element {
  const id = useId();
  const field = useRef<HTMLInputElement>(null);
  const [text, setText] = useState('');
  const [answer, setAnswer] = useState<{ readonly wanted: string; readonly known: readonly Found[] } | null>(null);
  const [chosenRow, setChosenRow] = useState<Found | null>(null);
  // The rows are derived while rendering. An effect runs after the next paint, so a quick Enter would open the row of a shorter text.
  const wanted = text.trim();
  const found = wanted === '' ? [] : [...pagesLike(wanted), ...withOffers(answer?.wanted === wanted ? answer.known : [], wanted)];
  const chosen = placeOf(chosenRow, found);
  const isOpen = found.length > 0;

  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const isTyping = event.target instanceof HTMLElement && event.target.matches('input, textarea, select');
      if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      field.current?.focus();
    };
    document.addEventListener('keydown', onKey);
    return () => document.removeEventListener('keydown', onKey);
  }, []);

  useEffect(() => {
    if (wanted === '') return setAnswer(null);
    const stop = new AbortController();
    const timer = setTimeout(async () => {
      const known = await findAll(wanted, stop.signal);
      if (!stop.signal.aborted) setAnswer({ wanted, known });
    }, PAUSE_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  }, [wanted]);

  const changeText = (next: string): void => {
    setText(next);
    setChosenRow(null);
  };
  const move = (step: number): void => setChosenRow(found.at((chosen + step) % found.length) ?? null);
  const open = (row: Found | undefined): void => {
    if (row === undefined) return;
    changeText('');
    field.current?.blur();
    if (!row.isOffer || chosenTenant() !== '' || answer?.wanted === wanted) {
      goTo(row.link);
      return;
    }
    // The key came before the results, and only they tell in which tenant the client or topic is.
    void findAll(wanted).then((known) => goTo((known.find(({ kind, text }) => kind === row.kind && text === row.text) ?? row).link));
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Escape') changeText('');
    else if (event.key === 'Enter') open(found[chosen]);
    else if (event.key === 'ArrowDown') move(1);
    else if (event.key === 'ArrowUp') move(-1);
    else return;
    event.preventDefault();
  };

  return (
    <search class="search">
      <input
        ref={field}
        type="search"
        // biome-ignore lint/a11y/noRedundantRoles: it has this role only where it has a `list`.
        role="combobox"
        list={undefined}
        aria-label={t.search.label}
        aria-expanded={isOpen}
        aria-controls={`${id}-found`}
        aria-autocomplete="list"
        {...(isOpen ? { 'aria-activedescendant': `${id}-${chosen}` } : {})}
        autocomplete="off"
        spellcheck={false}
        placeholder={t.search.placeholder}
        value={text}
        onInput={(event) => changeText(event.currentTarget.value)}
        onKeyDown={onKeyDown}
        onBlur={() => changeText('')}
      />
      <div id={`${id}-found`} role="listbox" aria-label={t.search.results} hidden={!isOpen}>
        {found.map((row, place) => (
          // biome-ignore lint/a11y/useFocusableInteractive: the field keeps the focus, and names the option that is chosen.
          // biome-ignore lint/a11y/useKeyWithClickEvents: keys are those of the field.
          <div
            key={row.link}
            id={`${id}-${place}`}
            role="option"
            aria-selected={place === chosen}
            onMouseDown={(event) => event.preventDefault()}
            onClick={() => open(row)}
          >
            <span class="kind">{row.kind}</span>
            <ForeignText of={row.text} lengthMax={80} />
            <span class="quiet">{row.about}</span>
          </div>
        ))}
      </div>
    </search>
  );
}

/** The chosen row stays chosen when the server's answer moves it, or replaces an offer by the client or topic of that name. */
function placeOf(chosen: Found | null, rows: readonly Found[]): number {
  const place = rows.findIndex(({ link }) => link === chosen?.link);
  if (place >= 0) return place;
  const placeOfNamesake = rows.findIndex(({ kind, text }) => kind === chosen?.kind && text === chosen.text);
  return Math.max(placeOfNamesake, 0);
}

function pagesLike(text: string): Found[] {
  const wanted = text.toLowerCase();
  return pagesNow()
    .filter(({ title }) => title.toLowerCase().includes(wanted))
    .map(({ name, title }) => ({ kind: t.search.page, text: title, about: '', link: linkTo([name]) }));
}

/** A client that is not connected has a page too, which explains why. So has a topic without messages. */
function alwaysThere(text: string): Found[] {
  const client = {
    kind: t.search.client,
    text,
    about: t.search.unknownClient,
    link: linkTo(['clients', ownTenant(), text]),
    isOffer: true,
  };
  const topic = { kind: t.search.topic, text, about: t.search.openTopic, link: linkTo(['topics', ownTenant(), text]), isOffer: true };
  const hasTopics = pagesNow().some(({ name }) => name === 'topics') && !/[+#]/.test(text);
  return hasTopics ? (text.includes('/') ? [topic, client] : [client, topic]) : [client];
}

async function findAll(text: string, signal?: AbortSignal): Promise<Found[]> {
  const match = patternOf(text);
  const scope = { tenant: chosenTenant(), limit: OF_EACH };
  const unfiltered = { ...scope, limit: UNFILTERED_MAX };
  const named = <Row extends { readonly name: string }>(rows: readonly Row[]): Row[] =>
    rows.filter(({ name }) => name.toLowerCase().includes(text.toLowerCase())).slice(0, OF_EACH);
  const [clients, sessions, groups, streams, topics, users, queues, exchanges, shared, sinks, sources, rules, schemas] =
    await Promise.allSettled([
      ask('client-list', { ...scope, match }, signal),
      ask('mqtt-session-list', { ...scope, match }, signal),
      ask('group-list', { ...scope, match }, signal),
      ask('stream-list', { ...scope, match }, signal),
      findTopics(match, signal),
      ask('mqtt-user-list', { ...scope, prefix: text }, signal),
      ask('consumer-list', { ...scope, match, kind: 'queue', sort: 'name' }, signal),
      ask('amqp-exchange-list', { ...scope, match }, signal),
      ask('consumer-list', { ...scope, match, kind: 'shared-subscription', sort: 'name' }, signal),
      ask('sink-list', unfiltered, signal),
      ask('source-list', unfiltered, signal),
      ask('rule-list', unfiltered, signal),
      ask('schema-list', { ...scope, prefix: text }, signal),
    ]);
  const found = [
    ...rowsOf(clients).map(({ clientId, tenant, protocol }) =>
      foundOf(t.search.client, ['clients', tenant, clientId], protocolName(protocol), { protocol }),
    ),
    ...rowsOf(sessions)
      .filter(({ state }) => state === 'away')
      .map(({ clientId, tenant }) => foundOf(t.search.client, ['clients', tenant, clientId], t.search.offline, { protocol: 'mqtt' })),
    ...rowsOf(groups).map(({ group, tenant, state }) => foundOf(t.search.group, ['consumers', tenant, group], state)),
    ...rowsOf(streams).map(({ name, tenant }) => foundOf(t.search.stream, ['streams', tenant, name], '')),
    ...rowsOf(topics).map(({ tenant, topic, messagesRate }) => foundOf(t.search.topic, ['topics', tenant, topic], rate(messagesRate))),
    ...rowsOf(users).map(({ name, tenant }) => foundOf(t.search.user, ['users', tenant, name], '')),
    ...rowsOf(queues).map(({ name, tenant }) => foundOf(t.search.queue, ['queues', tenant, name], '')),
    ...rowsOf(exchanges).map(({ name, tenant, type }) => foundOf(t.search.exchange, ['exchanges', tenant, name || 'amq.default'], type)),
    ...rowsOf(shared).map(({ name, tenant, state }) => ({
      ...foundOf(t.search.shared, ['subscriptions', tenant, name], state),
      link: linkTo(['subscriptions'], { tab: 'shared', match: name }),
    })),
    ...named(rowsOf(sinks)).map(({ name, tenant, state }) => foundOf(t.search.sink, ['sinks', tenant, name], state)),
    ...named(rowsOf(sources)).map(({ name, tenant, state }) => foundOf(t.search.source, ['data-sources', tenant, name], state)),
    ...named(rowsOf(rules)).map(({ name, tenant }) => foundOf(t.search.sqlRule, ['sql-rules', tenant, name], '')),
    ...rowsOf(schemas).map(({ subject, tenant }) => foundOf(t.search.schema, ['schemas', tenant, subject], '')),
  ];
  return [...new Map(found.map((row) => [row.link, row])).values()].sort(
    (left, right) => Number(right.text === text) - Number(left.text === text),
  );
}

/** Topics are listed for one tenant at a time. */
async function findTopics(
  match: string,
  signal?: AbortSignal,
): Promise<{ readonly items: (TopicTreeRow & { readonly tenant: string })[] }> {
  const { items } = await ask('mqtt-tenant-list', { tenant: chosenTenant(), limit: TOPIC_TENANTS_MAX }, signal);
  const pages = [...new Set([ownTenant(), ...items.map(({ name }) => name)])].map(async (tenant) =>
    (await ask('topic-list', { tenant, match, limit: OF_EACH }, signal)).items.map((row) => ({ ...row, tenant })),
  );
  return { items: (await Promise.all(pages)).flat().slice(0, OF_EACH) };
}

function foundOf(kind: string, path: readonly [page: string, tenant: string, name: string], about: string, query = {}): Found {
  const [, tenant, text] = path;
  return { kind, text, about: [tenant === 'default' ? '' : tenant, about].filter(Boolean).join(' · '), link: linkTo(path, query) };
}

/** A part that failed finds nothing; the others are shown. */
function rowsOf<Row>(answer: PromiseSettledResult<{ readonly items: readonly Row[] }>): readonly Row[] {
  return answer.status === 'fulfilled' ? answer.value.items : [];
}

/** Appends the offers to open the text as a client or topic, unless one of that very name was found. */
function withOffers(known: readonly Found[], text: string): Found[] {
  return [...known, ...alwaysThere(text).filter((offer) => !known.some((row) => row.kind === offer.kind && row.text === text))];
}
