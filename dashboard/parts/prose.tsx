import type { JSX } from 'preact';

/** A text of our own, in which commands and settings stand in backticks. Text from clients goes through `ForeignText` instead. */
export function Prose({ of }: { readonly of: string }): JSX.Element {
  return <>{of.split('`').map((piece, at) => (at % 2 === 0 ? piece : <code key={at}>{piece}</code>))}</>;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
