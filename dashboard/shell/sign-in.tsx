import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ask, Problem } from '../api/ask.js';
import type { Operator, SsoProvider } from '../api/operations.js';
import { Command } from '../parts/command.js';
import { Field, Form, textOf } from '../parts/form.js';
import { Mark } from '../parts/icon.js';
import { ProblemNotice } from '../parts/notice.js';
import { t } from '../texts/texts.js';
import { signIn } from './operator.js';
import { useRoute } from './route.js';
import { goToProvider, takeArrival } from './single-sign-on.js';

export interface SignInProps {
  readonly onSignedIn: (operator: Operator) => void;
}

/** Nothing else is there until somebody has signed in. A link that works once, `#/link/<key>`, does so by itself. */
export function SignIn({ onSignedIn }: SignInProps): JSX.Element {
  const [isByToken, setIsByToken] = useState(false);
  const [problem, setProblem] = useState<Problem | null>(null);
  const route = useRoute();
  const [spentKey, setSpentKey] = useState('');
  const [page, given = ''] = route.path;
  const key = page === 'link' && given !== spentKey ? given : '';
  const [arrival, setArrival] = useState(takeArrival);
  const [provider, setProvider] = useState<SsoProvider | null>(null);

  useEffect(() => {
    ask('sso-provider', {}).then(
      (answer) => setProvider(answer.label === undefined ? null : answer),
      () => {}, // Local accounts work without it.
    );
    if (arrival === null) return;
    const step = arrival.step === 'begin' ? goToProvider() : signIn({ oidc: arrival.query }).then(onSignedIn);
    void step.catch((error) => setProblem(error instanceof Problem ? error : null)).then(() => setArrival(null));
  }, []);

  useEffect(() => {
    document.title = `${t.signIn.title} · RobustMQ`;
    if (page === 'link') history.replaceState(null, '', '#/'); // It has no use any more, and should not be in the history.
    if (key === '') return;
    signIn({ key }).then(onSignedIn, (error) => {
      setSpentKey(key);
      setProblem(error instanceof Problem ? error : null);
    });
  }, [route]);

  const onSubmit = async (fields: FormData): Promise<string> => {
    const by = isByToken
      ? { token: textOf(fields, 'token').trim() }
      : { name: textOf(fields, 'name'), password: textOf(fields, 'password') };
    onSignedIn(await signIn(by));
    return '';
  };
  const onSso = async (): Promise<string> => {
    setProblem(null);
    await goToProvider(provider?.dashboardUrl);
    return '';
  };
  return (
    <main class="sign-in">
      <h1 class="brand">
        <Mark />
        RobustMQ
      </h1>
      {key !== '' || arrival !== null ? (
        <p role="status">{t.signIn.byLink}</p>
      ) : (
        <>
          <ProblemNotice problem={problem} />
          {provider !== null && (
            <>
              <Form submit={t.signIn.bySso(provider.label)} onSubmit={onSso}>
                {null}
              </Form>
              <p class="quiet divider">{t.signIn.orLocal}</p>
            </>
          )}
          <Form key={String(isByToken)} submit={t.signIn.submit} onSubmit={onSubmit}>
            {isByToken ? (
              <Field name="token" label={t.signIn.token} type="password" required />
            ) : (
              <>
                <Field name="name" label={t.signIn.name} autocomplete="username" required />
                <Field name="password" label={t.signIn.password} type="password" autocomplete="current-password" required />
              </>
            )}
          </Form>
          <button type="button" class="link" onClick={() => setIsByToken(!isByToken)}>
            {isByToken ? t.signIn.byPassword : t.signIn.byToken}
          </button>
          <p class="quiet">{t.signIn.linkHelp}</p>
          <Command text="robust-ctl dashboard" />
        </>
      )}
    </main>
  );
}
