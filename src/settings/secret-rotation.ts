import { isDeepStrictEqual } from 'node:util';
import { changesBetween, type SettingChange, settingAt } from './changes.js';
import type { Settings } from './schema.js';

/* Tells a rotated secret from other changes of the settings. A secret `key` comes from a file if `key_file` is set beside it. */

export function secretFilesOf(settings: unknown): string[] {
  if (typeof settings !== 'object' || settings === null) return [];
  return Object.entries(settings).flatMap(([key, value]) => {
    const files: unknown = Reflect.get(settings, `${key}_file`);
    if (files === undefined) return secretFilesOf(value);
    const paths: unknown[] = typeof files === 'object' && files !== null ? Object.values(files) : [files];
    return paths.filter((path): path is string => typeof path === 'string' && path !== '');
  });
}

/** The changes that come only from the contents of secret files. Edits of the settings are left out, because they wait for a reload. */
export function rotationsBetween(before: Settings, after: Settings): SettingChange[] {
  const written = (settings: Settings, path: string): unknown =>
    withFileNames(settingAt(settings, path), settingAt(settings, `${path}_file`));
  return changesBetween(before, after).filter(({ path }) => isDeepStrictEqual(written(before, path), written(after, path)));
}

/** Replaces each secret that was read from a file with the name of that file. @param files the `_file` setting of the value, if any. */
function withFileNames(value: unknown, files: unknown): unknown {
  if (typeof files === 'string' && files !== '') return { file: files };
  if (typeof value !== 'object' || value === null || value instanceof Date) return value;
  const fileOf = (key: string): unknown =>
    typeof files === 'object' && files !== null ? Reflect.get(files, key) : Reflect.get(value, `${key}_file`);
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, withFileNames(inner, fileOf(key))]));
}
