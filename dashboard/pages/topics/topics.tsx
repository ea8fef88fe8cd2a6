import type { JSX } from 'preact';
import { Page } from '../../parts/page.js';
import { Tabs, tabOf } from '../../parts/tabs.js';
import { ownTenant } from '../../shell/operator.js';
import type { PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { DelayedMessages, RetainedMessages } from './kept-messages.js';
import { TopicTree } from './topic-tree.js';

const TABS = { tree: TopicTree, retained: RetainedMessages, delayed: DelayedMessages };
const TAB_NAMES = ['tree', 'retained', 'delayed'] as const;

/** The topics of one tenant, and the messages that the broker keeps for them. */
export function TopicsPage({ query }: PlaceProps): JSX.Element {
  const tenant = query.get('tenant') ?? ownTenant();
  const tab = tabOf(query, TAB_NAMES);
  const Content = TABS[tab];
  return (
    <Page title={t.topics.title} about={t.topics.about(tenant)}>
      <Tabs label={t.topics.sections} current={tab} tabs={TAB_NAMES.map((name) => ({ name, title: t.topics[name] }))} />
      <Content tenant={tenant} query={query} />
    </Page>
  );
}
