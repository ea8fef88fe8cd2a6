import type { JSX } from 'preact';
import type { SettingRow } from '../../../src/admin/questions/node.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { FilterField, Tick } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { Page, State } from '../../parts/page.js';
import { Prose } from '../../parts/prose.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { patternOf } from '../clients/query-filter.js';

/** What the node runs with, and where each value is from. */
export function SettingsPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const isChanged = query.get('changed') === 'true';
  const list = useList('setting-list', { match: patternOf(match), isChanged });
  return (
    <Page title={t.settings.title} about={<Prose of={t.settings.about} />}>
      <List
        list={list}
        caption={t.settings.title}
        filters={
          <>
            <FilterField label={t.words.filterByName} value={match} onFilter={(text) => replaceQuery({ match: text })} />
            <Tick name="changed" label={t.settings.changed} defaultChecked={isChanged} onChange={(changed) => replaceQuery({ changed })} />
          </>
        }
        empty={t.words.noMatch}
        keyOf={({ name }) => name}
        columns={[
          { name: t.settings.name, cell: ({ name }) => <span class="id">{name}</span> },
          { name: t.settings.value, isWide: true, cell: (row) => <Value of={row} /> },
          {
            name: t.settings.meaning,
            isWide: true,
            cell: ({ about, needsRestart }) => (
              <>
                <Prose of={about} /> {needsRestart && <Badge>{t.settings.needsRestart}</Badge>}
              </>
            ),
          },
        ]}
      />
    </Page>
  );
}

function Value({ of: { value, default: usual, waiting, source, where } }: { readonly of: SettingRow }): JSX.Element {
  const text = textOf(value);
  const isUsual = text === textOf(usual);
  const shown = <ForeignText of={text} />;
  const origin = t.settings.sources[source];
  return (
    <div class="lines">
      <code>{isUsual ? shown : <strong>{shown}</strong>}</code>
      {!isUsual && (
        <small class="quiet">
          {t.settings.usual} <ForeignText of={textOf(usual)} />
        </small>
      )}
      {origin !== undefined && (
        <small class="quiet">
          {t.settings.from(origin)} {source !== 'set' && where !== '' && <ForeignText of={`(${where})`} />}
        </small>
      )}
      {waiting !== null && (
        <State tone="warning">
          {t.settings.waiting} <ForeignText of={textOf(waiting.value)} />
        </State>
      )}
    </div>
  );
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map((item) => JSON.stringify(item)).join(', ')}]`;
  return typeof value === 'string' ? value : JSON.stringify(value);
}
