/* Values that break a sink which pastes text into its requests, or passes numbers through a double. */

export const HOSTILE_TEXTS: readonly string[] = [
  "'); DROP TABLE topics; --",
  '" OR ""="',
  "\\'; SELECT 1; /* `x` */",
  'ends with a backslash\\',
  'two\nlines\r\nand\ta tab\r',
  '\\N',
  '\n\\.\n',
  'NULL',
  '$1 ? :seq %s %00 $& ${seq} {{seq}}',
  'm,tag=1 field=2i 3\nother value=1',
  '"}\n{"delete":{"_id":"1"}}\n',
  '{"$gt": ""}',
  '\r\n*1\r\n$4\r\nPING\r\n',
  '../a/./b?c=d&e',
  '  spaces  ',
  '007',
  '\ufeffé e\u0301 😀 中文 \u202e \u2028',
  '\u0001\u001a\u007f',
];

export const LONG_TEXT: string = 'long "é" \\ '.repeat(7000);

export const EXTREME_INTEGERS: readonly bigint[] = [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n + 1n, -(2n ** 53n) - 1n, 2n ** 31n, -1n];

export const EXTREME_DOUBLES: readonly number[] = [
  Number.MAX_VALUE,
  -Number.MAX_VALUE,
  Number.MIN_VALUE,
  0.1 + 0.2,
  1e21,
  1e-7,
  16_777_217,
];
