import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Silence } from '../../src/admin/questions/question.js';
import { t } from '../texts/texts.js';
import { plainText } from './foreign-text.js';

/* The frame of each page, and the boxes on it. */

export interface PageProps {
  readonly title: string;
  /** The list that this page belongs to, as a link above the title. */
  readonly parent?: { readonly title: string; readonly link: string };
  /** Shown right of the title. */
  readonly badges?: ComponentChildren;
  /** Below the title: what the page is about, in a few words. */
  readonly about?: ComponentChildren;
  /** Buttons that do something with all of the page. */
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}

/** Its title gets the focus, so that the keyboard and screen readers begin where the page does. */
export function Page({ title, parent, badges, about, actions, children }: PageProps): JSX.Element {
  const heading = useRef<HTMLHeadingElement>(null);
  const shown = plainText(title);
  useEffect(() => {
    document.title = `${shown} · RobustMQ`;
    if (document.activeElement === document.body || document.activeElement?.closest('.side')) heading.current?.focus();
  }, [shown]);
  return (
    <>
      <header class="page-head">
        <div>
          {parent && (
            <a class="parent" href={parent.link} aria-label={t.parts.backTo(parent.title)}>
              {parent.title}
            </a>
          )}
          <div class="title">
            <h1 ref={heading} tabIndex={-1}>
              <bdi>{shown}</bdi>
            </h1>
            {badges}
          </div>
          {about && <p class="about">{about}</p>}
        </div>
        {actions && <div class="actions">{actions}</div>}
      </header>
      {children}
    </>
  );
}

export interface BoxProps {
  readonly title: string;
  /** Right of the title: a link to more, a switch. */
  readonly side?: ComponentChildren;
  readonly class?: string;
  readonly children: ComponentChildren;
}

export function Box({ title, side, class: name = '', children }: BoxProps): JSX.Element {
  return (
    <section class={`box ${name}`} aria-label={title}>
      <header>
        <h2>{title}</h2>
        {side}
      </header>
      {children}
    </section>
  );
}

export interface FactsProps {
  readonly facts: readonly (readonly [name: string, value: ComponentChildren])[];
}

/** Names and values. */
export function Facts({ facts }: FactsProps): JSX.Element {
  return (
    <dl class="facts">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** `good`, `warning` and `bad` have a sign of their own: colour is never all that tells them apart. */
export type Tone = 'good' | 'warning' | 'bad' | 'plain';

export function State({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }): JSX.Element {
  return <span class={`state ${tone}`}>{children}</span>;
}

/** Says which shards, lanes or nodes are missing from an answer. Shows nothing if all answered. */
export function Silent({ of: answer }: { readonly of: Partial<Silence> | null }): JSX.Element | null {
  const { silent = [], silentNames } = answer ?? {};
  if (silent.length === 0) return null;
  return (
    <p class="notice warning" role="status">
      {silentNames === undefined ? t.parts.silent(silent) : t.parts.silentInCluster([...new Set(silentNames)])}
    </p>
  );
}
