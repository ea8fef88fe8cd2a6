#pragma once

#include <cstddef>
#include <cstdint>

namespace robust {

// A part of bytes.
struct Part {
  const uint8_t* bytes;
  size_t length;
};

// Records of a Kafka batch (message format 2) that differ in their offset and value alone. Their headers are encoded, with their count in front.
struct RecordRun {
  Part key;
  Part headers;
  int64_t timestampDelta;
  int64_t offsetDelta;  // Of the first.
};

// Bytes of a record beside its key, value and headers, at most.
constexpr size_t recordHeadBytesMax = 48;

// Writes one record for each value. `places` has offset and length of each in `source`. Returns where the next record goes.
uint8_t* writeRecords(uint8_t* to, const RecordRun& run, const uint8_t* source, const int32_t* places, size_t count);

// A place has the offset and length of a key, those of a value, and the offset of eight hexadecimal digits.
constexpr size_t checksumPlaceCells = 5;

// Writes the checksums that src/journal/record-checksum.ts defines, for records whose key is their topic. Returns false at a place outside the batch.
bool writeChecksums(uint8_t* batch, size_t length, const int32_t* places, size_t count);

}  // namespace robust
