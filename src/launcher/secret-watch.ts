import { isDeepStrictEqual } from 'node:util';
import type { Logger } from '../base/logger.js';
import { WatchedFiles } from '../base/watched-files.js';

export const SECRET_LOOK_MS = 3000;
/** A rotation that failed is tried again after this number of looks. */
const RETRY_LOOKS = 10;

/** Notices that secret files have changed and have been left alone since the previous look, as after Kubernetes has updated a Secret. */
export class SecretWatch {
  readonly #rotate: () => Promise<void>;
  readonly #log: Logger;
  #paths: readonly string[];
  #files: WatchedFiles;
  #looksUntilRetry = Number.POSITIVE_INFINITY;
  #isRotating = false;

  /** @param paths files that have just been read. @param rotate reads the files again, and applies their secrets. */
  constructor(paths: readonly string[], rotate: () => Promise<void>, log: Logger) {
    this.#rotate = rotate;
    this.#log = log;
    this.#paths = paths;
    this.#files = new WatchedFiles(paths, () => {});
    this.#files.load();
  }

  /** Watches the files that the settings name after a reload. */
  follow(paths: readonly string[]): void {
    if (isDeepStrictEqual(paths, this.#paths)) return;
    this.#paths = paths;
    this.#files = new WatchedFiles(paths, () => {});
  }

  /** It never rejects. */
  async look(): Promise<void> {
    if (this.#isRotating) return;
    this.#isRotating = true;
    this.#looksUntilRetry -= 1;
    try {
      if (!this.#files.look() && this.#looksUntilRetry > 0) return;
      this.#files.load();
      await this.#rotate();
      this.#looksUntilRetry = Number.POSITIVE_INFINITY;
    } catch (error) {
      this.#looksUntilRetry = RETRY_LOOKS;
      this.#log.error('settings.rotation-failed', 'a changed secret file cannot be applied; the previous secrets stay in use', { error });
    } finally {
      this.#isRotating = false;
    }
  }
}
