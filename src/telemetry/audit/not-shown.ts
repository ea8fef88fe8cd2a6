/** The text that replaces a secret in the audit log. */
export const NOT_SHOWN = '(not shown)';
