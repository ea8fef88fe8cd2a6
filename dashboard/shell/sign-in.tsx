import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Problem } from '../api/ask.js';
import type { Operator } from '../api/operations.js';
import { Command } from '../parts/command.js';
import { Field, Form, textOf } from '../parts/form.js';
import { Mark } from '../parts/icon.js';
import { ProblemNotice } from '../parts/notice.js';
import { t } from '../texts/texts.js';
import { signIn } from './operator.js';
import { routeOf } from './route.js';

export interface SignInProps {
  readonly onSignedIn: (operator: Operator) => void;
}

/** Nothing else is there until somebody has signed in. A link that works once, `#/link/<key>`, does so by itself. */
export function SignIn({ onSignedIn }: SignInProps): JSX.Element {
  const [isByToken, setIsByToken] = useState(false);
  const [problem, setProblem] = useState<Problem | null>(null);
  const [key, setKey] = useState(() => keyOf(location.hash));

  useEffect(() => {
    document.title = `${t.signIn.title} · RobustMQ`;
    if (key === '') return;
    history.replaceState(null, '', '#/'); // It has no use any more, and should not be in the history.
    signIn({ key }).then(onSignedIn, (error) => {
      setKey('');
      setProblem(error instanceof Problem ? error : null);
    });
  }, [key]);

  const onSubmit = async (fields: FormData): Promise<string> => {
    const by = isByToken
      ? { token: textOf(fields, 'token').trim() }
      : { name: textOf(fields, 'name'), password: textOf(fields, 'password') };
    onSignedIn(await signIn(by));
    return '';
  };
  return (
    <main class="sign-in">
      <h1 class="brand">
        <Mark />
        RobustMQ
      </h1>
      {key !== '' ? (
        <p role="status">{t.signIn.byLink}</p>
      ) : (
        <>
          <ProblemNotice problem={problem} />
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

function keyOf(hash: string): string {
  const { path } = routeOf(hash);
  return path[0] === 'link' ? (path[1] ?? '') : '';
}
