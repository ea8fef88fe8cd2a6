import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { AccessTestAnswer } from '../../../src/admin/questions/mqtt-access-test.js';
import { ask } from '../../api/ask.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, Form, textOf } from '../../parts/form.js';
import { Box, State, type Tone } from '../../parts/page.js';
import { t } from '../../texts/texts.js';
import { TenantField } from '../streams/streams.js';

const TONES: Readonly<Record<AccessTestAnswer['verdict'], Tone>> = { allow: 'good', partly: 'warning', deny: 'bad' };

/** Tests an action against the access rules, and shows the rule that decides. The form asks for a tenant or user that is empty. */
export function TryOut({ tenant, user }: { readonly tenant: string; readonly user: string }): JSX.Element {
  const [answer, setAnswer] = useState<AccessTestAnswer | null>(null);
  const onSubmit = async (fields: FormData): Promise<string> => {
    const of = (name: string): string => textOf(fields, name);
    const client = {
      tenant: tenant || of('tenant'),
      user: user || of('user'),
      roles: of('roles'),
      clientId: of('client'),
      address: of('address'),
    };
    setAnswer(await ask('mqtt-acl-test', { ...client, action: of('action'), topic: of('topic') }));
    return '';
  };
  return (
    <Box title={t.tryOut.title}>
      <Form isInline submit={t.tryOut.submit} onSubmit={onSubmit} onEdit={() => setAnswer(null)}>
        {tenant === '' && <TenantField />}
        {user === '' && <Field name="user" label={t.tryOut.user} />}
        {user === '' && <Field name="roles" label={t.tryOut.roles} />}
        <Field name="client" label={t.overview.whyClient} />
        <Field name="address" label={t.words.address} />
        <Choice name="action" label={t.rules.actions} options={Object.entries(t.tryOut.actions)} />
        <Field name="topic" label={t.tryOut.topic} required />
      </Form>
      <div class="verdict" role="status">
        {answer !== null && (
          <>
            <p>
              <State tone={TONES[answer.verdict]}>{t.tryOut.verdicts[answer.verdict]}</State>
            </p>
            <p>
              <ForeignText of={answer.sentence} lengthMax={1000} />
            </p>
          </>
        )}
      </div>
    </Box>
  );
}
