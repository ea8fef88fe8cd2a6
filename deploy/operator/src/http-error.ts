/** A response with a status other than 2xx. */
export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, body: string) {
    super(reasonIn(body) ?? `HTTP ${status} ${body.slice(0, 200)}`);
    this.status = status;
  }
}

/** Kubernetes explains an error in `message`, the broker's API in `detail`, and its health routes in `checks`. */
function reasonIn(body: string): string | undefined {
  try {
    const { message, code, title, detail, checks } = JSON.parse(body);
    return message ?? checks?.[0]?.sentence ?? (detail === undefined ? undefined : `${code} ${title} ${detail}`.trim());
  } catch {
    return undefined;
  }
}

/** For `catch`: turns "not found" into null. */
export function nullIfAbsent(error: unknown): null {
  if (error instanceof HttpError && error.status === 404) return null;
  throw error;
}
