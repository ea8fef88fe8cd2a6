import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { isAdmin, mayChange } from '../shell/operator.js';
import { t } from '../texts/texts.js';
import { Form, type Outcome, OutcomeText } from './form.js';

export interface AskFirstProps {
  /** The text of the button and the title of the dialog. */
  readonly action: string;
  /** The text of the button in the dialog, such as "Create". By default it is `action`. */
  readonly submit?: string;
  /** The primary action of its page. */
  readonly isMain?: boolean;
  /** The dialog opens, but cannot be submitted. A notice in it should say why. */
  readonly isDisabled?: boolean;
  /** A wider dialog, for a table with a preview. */
  readonly isWide?: boolean;
  /** Gets all fields after each edit, for a preview. */
  readonly onEdit?: (fields: FormData) => void;
  /** What will happen. */
  readonly about: ComponentChildren;
  /** Fields of the dialog. */
  readonly children?: ComponentChildren;
  readonly isDanger?: boolean;
  /** Others may not do it. */
  readonly isForAdmins?: boolean;
  /** Whoever may only look may do it, too. */
  readonly isForViewers?: boolean;
  /** @returns what it did. */
  readonly onDo: (fields: FormData) => Promise<Outcome>;
}

/** A button that changes something: a dialog says first what, and asks for details. Whoever may not do it does not see it. */
export function AskFirst({
  action,
  submit = action,
  isMain = false,
  isWide = false,
  isDisabled = false,
  onEdit,
  about,
  children,
  isDanger = false,
  isForAdmins = false,
  isForViewers = false,
  onDo,
}: AskFirstProps): JSX.Element | null {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isOpen, setIsOpen] = useState(false);
  const [done, setDone] = useState<Outcome>('');
  // Before the next key is read: who types on at once types into it.
  useLayoutEffect(() => {
    if (isOpen) dialog.current?.showModal();
  }, [isOpen]);
  if (!isForViewers && !(isForAdmins ? isAdmin() : mayChange())) return null;
  // This removes the dialog at once. The `close` event can come a frame later, and until then the dialog could not be reopened.
  const close = (target: EventTarget | null): void => {
    // A late event or response of an earlier dialog must not close the current one.
    if (target !== dialog.current) return;
    dialog.current?.close();
    setIsOpen(false);
  };
  const open = (): void => {
    setDone('');
    setIsOpen(true);
  };
  const onClose = (event: Event): void => close(event.target);
  const onSubmit = async (fields: FormData): Promise<string> => {
    const submitted = dialog.current;
    setDone(await onDo(fields));
    close(submitted);
    return '';
  };
  const cancel = (
    <button type="button" onClick={() => close(dialog.current)}>
      {t.parts.cancel}
    </button>
  );
  return (
    <span class="ask-first">
      <button type="button" class={isDanger ? 'danger' : isMain ? 'main' : ''} onClick={open}>
        {action}
      </button>
      <OutcomeText of={done} />
      {isOpen && (
        <dialog ref={dialog} class={isWide ? 'wide' : ''} aria-label={action} onCancel={onClose} onClose={onClose}>
          <h2>{action}</h2>
          <p class="quiet">{about}</p>
          <Form submit={submit} isDanger={isDanger} onSubmit={onSubmit} onEdit={onEdit} isDisabled={isDisabled} buttons={cancel}>
            {children}
          </Form>
        </dialog>
      )}
    </span>
  );
}
