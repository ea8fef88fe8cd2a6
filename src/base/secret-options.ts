/** Whether an option of a connector is stored as a secret. @param secretOptions those of its type; `*` ends a prefix. */
export function isSecretOption({ secretOptions }: { readonly secretOptions: readonly string[] }, key: string): boolean {
  const name = key.toLowerCase();
  return (
    name === 'password' || secretOptions.some((option) => (option.endsWith('*') ? name.startsWith(option.slice(0, -1)) : name === option))
  );
}
