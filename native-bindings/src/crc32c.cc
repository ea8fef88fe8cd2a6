#include "crc32c.h"

#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

namespace robust {

namespace {

// Computed at compile time, so it is constant and not state.
struct Table {
  uint32_t of[8][256];
  constexpr Table() : of() {
    for (uint32_t byte = 0; byte < 256; byte++) {
      uint32_t crc = byte;
      for (int bit = 0; bit < 8; bit++) crc = (crc & 1) != 0 ? crc >> 1 ^ 0x82f63b78u : crc >> 1;
      of[0][byte] = crc;
    }
    for (uint32_t byte = 0; byte < 256; byte++) {
      for (int slice = 1; slice < 8; slice++) of[slice][byte] = of[slice - 1][byte] >> 8 ^ of[0][of[slice - 1][byte] & 0xff];
    }
  }
};
constexpr Table table;

uint64_t load64(const uint8_t* bytes) {
  uint64_t value;
  std::memcpy(&value, bytes, 8);
  return value;
}

// The instruction takes three cycles and can begin in each: three stripes side by side are as fast as one.
constexpr size_t stripeBytes = 512;

// What a stripe of zeros makes of a sum, for each of its bytes. CRCs are linear, so that joins the sums of stripes.
struct StripeTable {
  uint32_t of[4][256];
  constexpr StripeTable() : of() {
    for (int bit = 0; bit < 32; bit++) {
      uint32_t crc = 1u << bit;
      for (size_t at = 0; at < stripeBytes; at++) crc = crc >> 8 ^ table.of[0][crc & 0xff];
      uint32_t* row = of[bit / 8];
      for (int lower = 0; lower < 1 << bit % 8; lower++) row[lower | 1 << bit % 8] = row[lower] ^ crc;
    }
  }
  uint32_t pass(uint32_t crc) const { return of[0][crc & 0xff] ^ of[1][crc >> 8 & 0xff] ^ of[2][crc >> 16 & 0xff] ^ of[3][crc >> 24]; }
};
constexpr StripeTable stripeTable;

#if defined(__x86_64__)
#define WITH_INSTRUCTION __attribute__((target("sse4.2")))
WITH_INSTRUCTION uint32_t addWord(uint32_t crc, const uint8_t* bytes) { return static_cast<uint32_t>(_mm_crc32_u64(crc, load64(bytes))); }
WITH_INSTRUCTION uint32_t addByte(uint32_t crc, uint8_t byte) { return _mm_crc32_u8(crc, byte); }
bool hasInstruction() { return __builtin_cpu_supports("sse4.2"); }
#elif defined(__aarch64__)
#define WITH_INSTRUCTION __attribute__((target("+crc")))
WITH_INSTRUCTION uint32_t addWord(uint32_t crc, const uint8_t* bytes) { return __crc32cd(crc, load64(bytes)); }
WITH_INSTRUCTION uint32_t addByte(uint32_t crc, uint8_t byte) { return __crc32cb(crc, byte); }
bool hasInstruction() { return (getauxval(AT_HWCAP) & (1 << 7)) != 0; }
#else
#define WITH_INSTRUCTION
uint32_t addWord(uint32_t crc, const uint8_t*) { return crc; }
uint32_t addByte(uint32_t crc, uint8_t) { return crc; }
bool hasInstruction() { return false; }
#endif

WITH_INSTRUCTION uint32_t byInstruction(const uint8_t* bytes, size_t length, uint32_t crc) {
  for (; length >= 3 * stripeBytes; bytes += 3 * stripeBytes, length -= 3 * stripeBytes) {
    uint32_t second = 0, third = 0;
    for (size_t at = 0; at < stripeBytes; at += 8) {
      crc = addWord(crc, bytes + at);
      second = addWord(second, bytes + stripeBytes + at);
      third = addWord(third, bytes + 2 * stripeBytes + at);
    }
    crc = stripeTable.pass(stripeTable.pass(crc) ^ second) ^ third;
  }
  for (; length >= 8; bytes += 8, length -= 8) crc = addWord(crc, bytes);
  for (; length > 0; bytes++, length--) crc = addByte(crc, *bytes);
  return crc;
}

}  // namespace

uint32_t crc32cByTable(const uint8_t* bytes, size_t length, uint32_t seed) {
  uint32_t crc = ~seed;
  for (; length >= 8; bytes += 8, length -= 8) {
    uint64_t word = load64(bytes) ^ crc;
    crc = table.of[7][word & 0xff] ^ table.of[6][word >> 8 & 0xff] ^ table.of[5][word >> 16 & 0xff] ^ table.of[4][word >> 24 & 0xff] ^
          table.of[3][word >> 32 & 0xff] ^ table.of[2][word >> 40 & 0xff] ^ table.of[1][word >> 48 & 0xff] ^ table.of[0][word >> 56];
  }
  for (; length > 0; bytes++, length--) crc = crc >> 8 ^ table.of[0][(crc ^ *bytes) & 0xff];
  return ~crc;
}

uint32_t crc32c(const uint8_t* bytes, size_t length, uint32_t seed) {
  return hasInstruction() ? ~byInstruction(bytes, length, ~seed) : crc32cByTable(bytes, length, seed);
}

}  // namespace robust
