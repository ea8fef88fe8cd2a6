/** Longest name in a URL: a topic or client identifier has up to 65,535 bytes, each of which may be written as %xx. */
export const PARAMETER_LENGTH_MAX = 200_000;

/** Limit of the request line and the headers together: such a name, and the 16 KiB that Node.js allows by default. */
export const HEADER_BYTES_MAX: number = PARAMETER_LENGTH_MAX + 16 * 1024;
