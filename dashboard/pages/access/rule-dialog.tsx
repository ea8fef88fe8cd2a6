import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { AclRule } from '../../../src/admin/questions/mqtt-access.js';
import { ask, Problem, urlOf } from '../../api/ask.js';
import type { FieldsOf } from '../../api/fields.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, Tick, textOf } from '../../parts/form.js';
import { ownTenant } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';
import { TenantField } from '../streams/streams.js';
import { IMPACT_ROWS, impactOf, RuleImpact } from './rule-impact.js';

/* The dialog for a new rule. It previews the effect on connected clients while the operator types. */

type Resource = keyof typeof t.rules.resources;
type PrincipalKind = AclRule['principal']['kind'];

const PREVIEW_AFTER_MS = 300;
/** Stands for the name until the operator has typed one. */
const NO_NAME = '(new rule)';

/** The request for the preview of a rule. */
type Draft = FieldsOf<'acl-put-test'> & { readonly principalKind: string };

/** What the dialog's fields tell the button that saves the rule. */
interface Link {
  onEdit: () => void;
  /** The address of the preview that the operator sees now. */
  shownUrl: string;
}

/** @param tenant empty if the dialog must ask for it. */
export function NewRule({ tenant, onCreated }: { readonly tenant: string; readonly onCreated: () => void }): JSX.Element {
  const [link] = useState<Link>({ onEdit: () => {}, shownUrl: '' });
  const onCreate = async (fields: FormData): Promise<string> => {
    const name = textOf(fields, 'name');
    const draft = draftOf(tenant, fields);
    const preview = await ask('acl-put-test', draft);
    const allowsRest = fields.has('others');
    // An operator who submits faster than the preview appears must still see it.
    const { affected, queues } = impactOf(preview, allowsRest);
    const isRisky = affected + queues.affected > 0 || (preview.isFirst && !allowsRest);
    if (isRisky && link.shownUrl !== urlOf('acl-put-test', draft)) {
      link.onEdit();
      throw new Problem(1, t.rules.review);
    }
    await ask('acl-rule-create', {
      name,
      tenant: draft.tenant,
      allowRest: allowsRest,
      permission: draft.permission,
      order: Number(textOf(fields, 'order')),
      filter: draft.filter,
      principal: { kind: draft.principalKind, value: draft.principal },
      actions: textOf(fields, 'actions').split(','),
    });
    onCreated();
    return t.rules.created(name);
  };
  return (
    <AskFirst
      isForAdmins
      isMain
      isWide
      action={t.rules.create}
      submit={t.words.create}
      about={t.rules.createAbout}
      onEdit={() => link.onEdit()}
      onDo={onCreate}
    >
      <RuleFields tenant={tenant} link={link} />
    </AskFirst>
  );
}

function draftOf(tenant: string, fields: FormData): Draft {
  const principalKind = textOf(fields, 'kind');
  return {
    name: textOf(fields, 'name') || NO_NAME,
    tenant: tenant || textOf(fields, 'tenant'),
    permission: textOf(fields, 'permission'),
    principalKind,
    principal: principalKind === 'any' ? '' : textOf(fields, 'value'),
    actions: textOf(fields, 'actions'),
    filter: textOf(fields, 'filter'),
    order: Number(textOf(fields, 'order')),
    limit: IMPACT_ROWS,
  };
}

function RuleFields({ tenant: given, link }: { readonly tenant: string; readonly link: Link }): JSX.Element {
  const [tenant, setTenant] = useState(given || ownTenant());
  const [resource, setResource] = useState<Resource>('topic');
  const [kind, setKind] = useState<PrincipalKind>('user');
  const [draft, setDraft] = useState<Draft | null>(null);
  const [restChoice, setRestChoice] = useState<boolean | null>(null);
  const actionSets = Object.entries(t.rules.actionSets[resource]);
  const first = useAnswer('mqtt-acl-first-test', { tenant, action: actionSets[0][0].split(',')[0] });
  const firstOfTopics = useAnswer('mqtt-acl-first-test', { tenant });
  const firstOfStreams = useAnswer('mqtt-acl-first-test', { tenant, action: 'read-stream' });
  const preview = useAnswer('acl-put-test', draft);
  const isShown = draft !== null && !preview.isAsking && preview.problem === null;
  const isFirst = first.value?.isFirst === true && !first.isAsking && firstOfTopics.value !== null && firstOfStreams.value !== null;
  const isClosed = firstOfTopics.value?.isFirst === false || firstOfStreams.value?.isFirst === false;
  const widens = isClosed && ['stream', 'queue', 'exchange'].includes(resource);
  link.shownUrl = isShown ? urlOf('acl-put-test', draft) : '';

  useLayoutEffect(() => {
    let timer = 0;
    link.onEdit = () => {
      clearTimeout(timer);
      // The form is read after the pause: choosing a resource or principal replaces some of its fields.
      timer = window.setTimeout(() => {
        const form = document.querySelector<HTMLFormElement>('dialog[open] form');
        const next = form === null ? null : draftOf(given, new FormData(form));
        if (next?.tenant) setTenant(next.tenant);
        const isComplete = next !== null && next.filter !== '' && (next.principalKind === 'any' || next.principal !== '');
        setDraft(isComplete ? next : null);
      }, PREVIEW_AFTER_MS);
    };
    return () => clearTimeout(timer);
  }, []);

  const onResource = (chosen: string): void => {
    setResource(chosen as Resource);
    setRestChoice(null);
  };
  return (
    <>
      <div class="rule-fields">
        <Field name="name" label={t.words.name} required maxLength={255} />
        <Choice name="permission" label={t.rules.permission} options={Object.entries(t.rules.permissions)} />
        <Choice name="kind" label={t.rules.who} options={Object.entries(t.rules.kinds)} onChange={(to) => setKind(to as PrincipalKind)} />
        {kind === 'any' ? <span /> : <Field name="value" label={t.rules.values[kind]} required maxLength={255} />}
        <Choice name="resource" label={t.rules.resource} options={Object.entries(t.rules.resources)} onChange={onResource} />
        <Choice key={resource} name="actions" label={t.rules.actions} options={actionSets} />
        <Field
          name="filter"
          label={resource === 'topic' ? t.rules.filter : t.rules.pattern}
          hint={resource === 'topic' ? t.rules.filterHint : t.rules.patternHint}
          required
        />
        <Field name="order" type="number" min={0} required defaultValue={100} label={t.rules.order} hint={t.rules.orderHint} />
        {given === '' && <TenantField />}
      </div>
      {isFirst && (
        <>
          <p role="note">
            {t.rules.firstWarning[resource]} {widens && t.rules.widens}
          </p>
          <Tick key={resource} name="others" label={t.rules.allowRest[resource]} defaultChecked={!widens} onChange={setRestChoice} />
        </>
      )}
      {draft !== null && preview.problem !== null && (
        <p class="quiet">
          <ForeignText of={preview.problem.message} />
        </p>
      )}
      <RuleImpact
        preview={draft !== null && preview.problem === null ? preview.value : null}
        allowsRest={isFirst && (restChoice ?? !widens)}
      />
    </>
  );
}
