import type { Value } from '../../../src/base/values.js';

/* Payloads that pysparkplug 0.6.1 encoded. */

/** The metrics are named a, b, c and so on. Their aliases count from 1. */
export const VALUES: readonly Value[] = [
  -12,
  -300,
  -70_000,
  -(2n ** 63n),
  2 ** 32 - 12,
  2n ** 64n - 1n,
  21.7,
  0.1,
  true,
  'süß',
  [-1, 2],
  [true, false, true],
  ['a', ''],
  null,
];

export const BIRTH: Buffer = Buffer.from(
  '0801120a0a01611001200150f401120b0a01621002200250d4fd03120d0a0163100320035090ddfbff0f12120a0164100420045880808080808080808001120d' +
    '0a01651005200750f4ffffff0f12120a01661006200858ffffffffffffffffff01120c0a016710072009659a99ad4112100a01681008200a699a9999999999b9' +
    '3f12090a01691009200b7001120e0a016a100a200c7a0573c3bcc39f120e0a016b100b2017820104ffff0200120f0a016c100c202082010503000000a0120d0a' +
    '016d100d202182010361000012090a016e100e200338011800',
  'hex',
);

/** The same values with aliases only. */
export const DATA: Buffer = Buffer.from(
  '08021205100150f4011206100250d4fd03120810035090ddfbff0f120d100458808080808080808080011208100550f4ffffff0f120d100658ffffffffffffff' +
    'ffff0112071007659a99ad41120b1008699a9999999999b93f1204100970011209100a7a0573c3bcc39f1209100b820104ffff0200120a100c82010503000000' +
    'a01208100d8201036100001204100e38011801',
  'hex',
);

/** A property of -5, and a data set with the same bits as Int32 and as UInt32. */
export const DATA_SET: Buffer = Buffer.from(
  '12370a017420104a0f0a036c6f771208080318fbffffff0f8a011e08021201611201621803180722100a0608ffffffff0f0a0608ffffffff0f',
  'hex',
);
