import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { AuthSourceAnswer, AuthSourceRow } from '../../../src/admin/questions/auth-sources.js';
import { ask } from '../../api/ask.js';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, Form, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count, duration } from '../../parts/numbers.js';
import { Box, Page, State, type Tone } from '../../parts/page.js';
import { isAdmin } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';
import { TenantField } from '../streams/streams.js';
import { Fault } from './bridges.js';

const AGAIN_MS = 3000;
const STATES: Readonly<Record<AuthSourceRow['state'], Tone>> = { up: 'good', idle: 'plain', down: 'bad' };
const OUTCOMES: Readonly<Record<AuthSourceAnswer['outcome'], Tone>> = {
  found: 'good',
  right: 'good',
  allowed: 'good',
  unknown: 'warning',
  wrong: 'bad',
  denied: 'bad',
  failed: 'bad',
};

/** Who says whether a client is who it says: states, and a try-out. */
export function AuthSourcesPage(): JSX.Element {
  const list = useList('auth-source-list', {}, AGAIN_MS);
  const names = list.value?.items.map(({ name }) => name) ?? [];
  return (
    <Page title={t.authSources.title} about={t.authSources.about}>
      <List
        list={list}
        caption={t.authSources.title}
        empty={<Empty title={t.authSources.none} about={t.authSources.noneAbout} command="robust-ctl user add alice" />}
        keyOf={({ name }) => name}
        columns={[
          { name: t.words.name, cell: ({ name, type }) => (name === type ? name : `${name} (${type})`) },
          { name: t.words.state, cell: ({ state }) => <Badge tone={STATES[state]}>{t.authSources.states[state]}</Badge> },
          { name: t.authSources.succeeded, isNumber: true, cell: ({ succeeded }) => count(succeeded) },
          { name: t.authSources.failed, isNumber: true, cell: ({ failed }) => count(failed) },
          { name: t.authSources.errors, isNumber: true, cell: ({ errors, timeouts }) => count(errors + timeouts) },
          { name: t.authSources.latency, isNumber: true, cell: ({ latencyMsAverage }) => duration(latencyMsAverage) },
          { name: t.bridges.lastFault, isWide: true, cell: (row) => <Fault text={row.lastFault} atMs={row.lastFaultAtMs} /> },
        ]}
      />
      {isAdmin() && names.length > 0 && <TryOut names={names} />}
    </Page>
  );
}

function TryOut({ names }: { readonly names: readonly string[] }): JSX.Element {
  const [answer, setAnswer] = useState<AuthSourceAnswer | null>(null);
  const onSubmit = async (fields: FormData): Promise<string> => {
    const request = { tenant: textOf(fields, 'tenant'), user: textOf(fields, 'user'), password: textOf(fields, 'password') || null };
    setAnswer(await ask('auth-source-test', { name: textOf(fields, 'source'), ...request }));
    return '';
  };
  return (
    <Box title={t.authSources.test}>
      <Form submit={t.authSources.submit} onSubmit={onSubmit} onEdit={() => setAnswer(null)}>
        <Choice name="source" label={t.authSources.source} options={names.map((name) => [name, name])} />
        <TenantField />
        <Field name="user" label={t.words.user} required />
        <Field
          name="password"
          type="password"
          label={t.authSources.password}
          hint={t.authSources.passwordHint}
          autocomplete="new-password"
        />
      </Form>
      <div role="status">
        {answer !== null && (
          <State tone={OUTCOMES[answer.outcome]}>
            <ForeignText of={answer.text} lengthMax={1000} /> ({duration(answer.ms)})
          </State>
        )}
      </div>
    </Box>
  );
}
