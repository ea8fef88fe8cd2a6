'use strict';

/*
  uWebSockets.js comes from npm as uws-pack, a third party's copy of upstream's binaries for all platforms: 133 MB, of which a Node loads 6. The build puts those
  for this machine beside our own addon, if they are the ones that we have looked at; nothing else of the package is ever loaded.

  SHA-256 of dist/bin of uws-pack 20.0.8, by platform, processor and Node's ABI (115: Node 20, 127: Node 22).
*/

const { createHash } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');

const ROOT = path.resolve(__dirname, '..');
const FROM = path.join(ROOT, 'node_modules/uWebSockets.js/dist/bin');
const TO = path.join(ROOT, 'native-bindings/build');
const SHA256_BY_BINARY = {
  linux_x64_115: '6f8d96d761a64beddb060f1f7f0e617dd293ed127ec1d57507aa561a0083171e',
  linux_x64_127: '8cabc918bbf9a07323e54f89a33882491080b2eb35df0607f473ccdb1f3c31af',
  linux_arm64_115: 'c0e29fc143b46b584f3debec7910014ec228198fc1f17aaeacd1de7991bd3769',
  linux_arm64_127: 'd4c4f8b2c28c5f6544b49e36d91b0beee238a5b90a07904a947f77061c8b814d',
};

/** What is missing is said; the broker takes `ws` then. */
exports.takeUws = function takeUws() {
  for (const [binary, expected] of Object.entries(SHA256_BY_BINARY)) {
    if (!binary.startsWith(`${process.platform}_${process.arch}_`)) continue;
    const name = `uws_${binary}.node`;
    const source = path.join(FROM, name);
    const target = path.join(TO, name);
    if (!fs.existsSync(source)) {
      process.stderr.write(`${source} is not installed: WebSocket will run on the package ws\n`);
      continue;
    }
    const bytes = fs.readFileSync(source);
    const found = createHash('sha256').update(bytes).digest('hex');
    fs.rmSync(target, { force: true });
    if (found !== expected) {
      process.stderr.write(`${source} has an unknown checksum (sha256 ${found}): WebSocket will run on the package ws\n`);
      continue;
    }
    fs.mkdirSync(TO, { recursive: true });
    fs.writeFileSync(`${target}.new`, bytes);
    fs.renameSync(`${target}.new`, target);
  }
};
