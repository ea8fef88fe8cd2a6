import { setTimeout as delay } from 'node:timers/promises';
import type { AdminAccess, HealthCheck } from '../ports.js';

/*
  Health, for orchestrators and load balancers. Without the token answers are terse: yes or no.

    /health/live      the process turns; never looks at peers
    /health/startup   it has served at least once
    /health/ready     it can serve readers now; no longer when it is told to stop
    /health/checks/x  one thing
    /health/safe-to-stop   the cluster can spare it
*/

const WAIT_SECONDS_MAX = 3600;
/** The route needs no token, so only a few requests may wait. Further ones are answered at once. */
const WAITING_MAX = 16;
const LOOK_MS = 200;

export interface HealthAnswer {
  readonly status: 200 | 400 | 404 | 503;
  readonly body: object;
}

export function live(): HealthAnswer {
  return { status: 200, body: { status: 'ok' } };
}

export function ready(access: AdminAccess, isVerbose: boolean): HealthAnswer {
  const checks = access.checks();
  const isWell = access.isServing && checks.every((check) => check.isWell || !check.isNeeded);
  return answer(isWell, isVerbose, checks);
}

export function started(hasServed: boolean): HealthAnswer {
  return { status: hasServed ? 200 : 503, body: { status: hasServed ? 'ok' : 'starting' } };
}

/** Of the node's own parts, or of the cluster: whatever the name begins with. */
export function group(access: AdminAccess, names: readonly string[], isVerbose: boolean): HealthAnswer {
  const checks = access.checks().filter(({ name }) => names.includes(name));
  return answer(
    checks.every(({ isWell }) => isWell),
    isVerbose,
    checks,
  );
}

export function oneCheck(access: AdminAccess, name: string, isVerbose: boolean): HealthAnswer {
  const check = access.checks().find((it) => it.name === name);
  if (check === undefined) return { status: 404, body: { status: 'unknown' } };
  return answer(check.isWell, isVerbose, [check]);
}

/** Answers `/health/safe-to-stop`. With `?wait=SECONDS` it delays a refusal for that long, which a preStop hook of Kubernetes needs. */
export class StopCheck {
  readonly #access: AdminAccess;
  #waiting = 0;

  constructor(access: AdminAccess) {
    this.#access = access;
  }

  async answer(waitSeconds: string, isVerbose: boolean, isAbandoned: () => boolean): Promise<HealthAnswer> {
    if (!/^\d+$/.test(waitSeconds) || Number(waitSeconds) > WAIT_SECONDS_MAX)
      return { status: 400, body: { status: 'invalid', detail: `wait must be a number of seconds from 0 to ${WAIT_SECONDS_MAX}` } };
    const endMs = performance.now() + (this.#waiting < WAITING_MAX ? Number(waitSeconds) * 1000 : 0);
    let risk = this.#access.riskOfStopping();
    while (risk !== null && performance.now() < endMs && !isAbandoned()) {
      this.#waiting += 1;
      await delay(LOOK_MS);
      this.#waiting -= 1;
      risk = this.#access.riskOfStopping();
    }
    const isWell = risk === null;
    return answer(isWell, isVerbose, [{ name: 'safe-to-stop', isWell, isNeeded: false, sentence: risk ?? 'no other copy is missing' }]);
  }
}

function answer(isWell: boolean, isVerbose: boolean, checks: readonly HealthCheck[]): HealthAnswer {
  const status = isWell ? 'ok' : 'unavailable';
  const rows = checks.map(({ name, isWell: isOk, sentence }) => ({ name, status: isOk ? 'ok' : 'unavailable', sentence }));
  return { status: isWell ? 200 : 503, body: isVerbose ? { status, checks: rows } : { status } };
}
