import { BrokerError, type ErrorCode } from '../../../base/errors.js';

/** An error with its code, as plain data. */
export interface Fault {
  readonly code: ErrorCode;
  readonly detail: string;
  readonly cure: string | undefined;
}

const CODE_FORM = /^RMQ-\d{4} /;

/** @param fallback the code of what is no BrokerError. */
export function faultOf(error: unknown, fallback: ErrorCode): Fault {
  if (!(error instanceof BrokerError))
    return { code: fallback, detail: `(${error instanceof Error ? error.message : String(error)})`, cure: undefined };
  // The message is code, title and detail; the title comes from the code again.
  const whole = new BrokerError(error.code, '').message;
  return {
    code: error.code,
    detail: error.message
      .replace(CODE_FORM, '')
      .slice(whole.length - error.code.length)
      .trim(),
    cure: error.cure,
  };
}

export function errorOf({ code, detail, cure }: Fault): BrokerError {
  return new BrokerError(code, detail, cure === undefined ? {} : { cure });
}
