#include "records.h"

#include <cstring>

#include "crc32c.h"

namespace robust {

namespace {

// Zig-zag varints, as protocol buffers have them.
uint64_t zigzag(int64_t value) { return (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63); }

size_t zigzagLength(int64_t value) {
  size_t length = 1;
  for (uint64_t rest = zigzag(value); rest >= 0x80; rest >>= 7) length++;
  return length;
}

uint8_t* writeZigzag(uint8_t* to, int64_t value) {
  uint64_t rest = zigzag(value);
  for (; rest >= 0x80; rest >>= 7) *to++ = static_cast<uint8_t>(rest | 0x80);
  *to++ = static_cast<uint8_t>(rest);
  return to;
}

uint8_t* writeBytes(uint8_t* to, const Part& part) {
  std::memcpy(to, part.bytes, part.length);
  return to + part.length;
}

}  // namespace

uint8_t* writeRecords(uint8_t* to, const RecordRun& run, const uint8_t* source, const int32_t* places, size_t count) {
  int64_t keyLength = static_cast<int64_t>(run.key.length);
  size_t fixed = 1 + zigzagLength(run.timestampDelta) + zigzagLength(keyLength) + run.key.length + run.headers.length;
  for (size_t at = 0; at < count; at++) {
    Part value = {source + places[2 * at], static_cast<size_t>(places[2 * at + 1])};
    int64_t offsetDelta = run.offsetDelta + static_cast<int64_t>(at);
    int64_t valueLength = static_cast<int64_t>(value.length);
    to = writeZigzag(to, static_cast<int64_t>(fixed + zigzagLength(offsetDelta) + zigzagLength(valueLength) + value.length));
    *to++ = 0;  // Attributes: none are defined.
    to = writeZigzag(to, run.timestampDelta);
    to = writeZigzag(to, offsetDelta);
    to = writeBytes(writeZigzag(to, keyLength), run.key);
    to = writeBytes(writeZigzag(to, valueLength), value);
    to = writeBytes(to, run.headers);
  }
  return to;
}

bool writeChecksums(uint8_t* batch, size_t length, const int32_t* places, size_t count) {
  constexpr int32_t digits = 8;
  auto isInside = [length](int32_t at, int32_t bytes) { return at >= 0 && bytes >= 0 && static_cast<uint64_t>(at) + static_cast<uint64_t>(bytes) <= length; };
  for (const int32_t* place = places; place < places + count * checksumPlaceCells; place += checksumPlaceCells) {
    if (!isInside(place[0], place[1]) || !isInside(place[2], place[3]) || !isInside(place[4], digits)) return false;
    const uint8_t* key = batch + place[0];
    uint32_t keyLength = static_cast<uint32_t>(place[1]);
    uint32_t address = crc32c(key, keyLength, crc32c(key, keyLength, (keyLength << 16) + (keyLength & 0xffff)));
    uint32_t sum = crc32c(batch + place[2], static_cast<size_t>(place[3]), address);
    for (int32_t digit = 0; digit < digits; digit++) batch[place[4] + digit] = static_cast<uint8_t>("0123456789abcdef"[(sum >> (28 - 4 * digit)) & 0xf]);
  }
  return true;
}

}  // namespace robust
