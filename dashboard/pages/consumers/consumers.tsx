import type { JSX } from 'preact';
import type { ConsumerPage } from '../../../src/admin/questions/consumers.js';
import { Empty } from '../../parts/empty.js';
import { Choice, FilterField } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { Page } from '../../parts/page.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { patternOf } from '../clients/query-filter.js';
import { ageText, KIND_COLUMNS, keyOfConsumer, LAG_COLUMNS, NAME_COLUMN } from './consumer-cells.js';

const AGAIN_MS = 5000;

/** Who is behind, over all protocols. */
export function ConsumersPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const kind = query.get('kind') ?? '';
  const sort = query.get('sort') ?? 'lag';
  const list = useList('consumer-list', { tenant: useTenant(), match: patternOf(match), kind, sort }, AGAIN_MS);
  const filters = (
    <>
      <FilterField label={t.words.filterByName} value={match} onFilter={(text) => replaceQuery({ match: text })} />
      <Choice
        name="kind"
        label={t.words.type}
        value={kind}
        options={[['', t.consumers.allKinds], ...Object.entries(t.consumers.kinds)]}
        onChange={(chosen) => replaceQuery({ kind: chosen })}
      />
    </>
  );
  const age = ageText(list.value as ConsumerPage | null); // A list keeps the whole response.
  const none = <Empty title={t.consumers.none} about={t.consumers.noneAbout} examples={['kafka-consume']} />;
  return (
    <Page title={t.consumers.title} about={t.consumers.about}>
      <PartialNotice of={list.value} />
      {age && <p class="notice">{age}</p>}
      <List
        list={list}
        caption={t.consumers.title}
        filters={filters}
        empty={match === '' && kind === '' ? none : t.words.noMatch}
        sort={sort}
        onSort={(chosen) => replaceQuery({ sort: chosen })}
        keyOf={keyOfConsumer}
        columns={[NAME_COLUMN, ...KIND_COLUMNS, ...LAG_COLUMNS]}
      />
    </Page>
  );
}

/** Says that a list lacks rows, if its answer has `isPartial`. */
export function PartialNotice({ of }: { readonly of: object | null }): JSX.Element | null {
  return of !== null && 'isPartial' in of && of.isPartial === true ? <p class="notice warning">{t.consumers.partial}</p> : null;
}
