#include "output-backlog.h"

#include <algorithm>
#include <new>

#include "frames.h"

namespace robust {

// One allocation: Chunk | offsets of the packet ids, if they are listed | bytes.
struct Chunk {
  Block block;  // `length` is what is filled.
  uint32_t capacity;
  uint32_t references;
  uint64_t memoryBytes;
  uint64_t gathering;  // The last one that wrote packet ids into it.

  uint8_t* bytes() { return const_cast<uint8_t*>(block.bytes); }
};

// The rest of a chunk from `offset` on.
struct Slice {
  Slice* next;
  Chunk* chunk;
  uint32_t offset;
  uint32_t packetId;
};

namespace {

constexpr uint32_t allocatorOverheadBytes = 16;
constexpr uint32_t sliceBytes = sizeof(Slice) + allocatorOverheadBytes;
// Room for later bytes grows with the backlog, up to this.
constexpr uint32_t spareBytesMax = 64 * 1024;

}  // namespace

Chunk* BacklogStore::allocate(uint32_t capacity, uint32_t idOffsetsCount) {
  size_t headBytes = sizeof(Chunk) + sizeof(uint32_t) * idOffsetsCount;
  uint8_t* memory = static_cast<uint8_t*>(std::malloc(headBytes + capacity));
  if (memory == nullptr) abort();
  Chunk* chunk = new (memory) Chunk{Block{}, capacity, 0, headBytes + capacity + allocatorOverheadBytes, 0};
  chunk->block.bytes = memory + headBytes;
  memoryBytes_ += chunk->memoryBytes;
  return chunk;
}

void BacklogStore::link(Backlog& backlog, Chunk* chunk, uint32_t packetId) {
  Slice* slice = new Slice{nullptr, chunk, 0, packetId};
  chunk->references++;
  memoryBytes_ += sliceBytes;
  (backlog.last == nullptr ? backlog.first : backlog.last->next) = slice;
  backlog.last = slice;
}

void BacklogStore::unref(Chunk* chunk) {
  if (--chunk->references > 0) return;
  memoryBytes_ -= chunk->memoryBytes;
  std::free(chunk);
}

// A shared chunk is full from the start, so nothing is ever appended to it.
uint8_t* BacklogStore::appendRoom(Backlog& backlog, uint32_t length) {
  Chunk* chunk = backlog.last == nullptr ? nullptr : backlog.last->chunk;
  if (chunk == nullptr || chunk->capacity - chunk->block.length < length) {
    chunk = allocate(std::max(length, std::min(backlog.length / 4, spareBytesMax)), 0);
    link(backlog, chunk, 0);
  }
  uint8_t* room = chunk->bytes() + chunk->block.length;
  chunk->block.length += length;
  backlog.length += length;
  return room;
}

void BacklogStore::appendShared(Backlog& backlog, const Block& block, uint32_t packetId) {
  Chunk*& known = bySource_[block.bytes];
  if (known == nullptr || known->block.length != block.length || known->block.hasIds != block.hasIds) {
    if (known != nullptr) unref(known);
    uint32_t listed = block.idOffsets == nullptr ? 0 : block.count;
    known = allocate(block.length, listed);
    known->references = 1;
    uint8_t* bytes = known->bytes();
    std::memcpy(bytes, block.bytes, block.length);
    known->block = block;
    known->block.bytes = bytes;
    if (listed > 0) known->block.idOffsets = static_cast<uint32_t*>(std::memcpy(static_cast<void*>(known + 1), block.idOffsets, sizeof(uint32_t) * listed));
  }
  link(backlog, known, packetId);
  backlog.length += block.length;
}

void BacklogStore::forgetSources() {
  if (bySource_.empty()) return;
  for (const auto& entry : bySource_) unref(entry.second);
  std::unordered_map<const uint8_t*, Chunk*>().swap(bySource_);  // `clear` would cost as much as the most buckets it ever had.
}

int BacklogStore::gather(const Backlog& backlog, iovec* pieces, int piecesMax, uint32_t bytesMax) {
  gatherings_++;
  int count = 0;
  uint64_t total = 0;
  for (Slice* slice = backlog.first; slice != nullptr && count < piecesMax && total < bytesMax; slice = slice->next) {
    Chunk& chunk = *slice->chunk;
    if (chunk.block.hasIds) {
      if (chunk.gathering == gatherings_) break;  // The same block twice: it cannot hold both sets of packet ids.
      chunk.gathering = gatherings_;
      uint32_t packetId = slice->packetId;
      for (uint32_t frame = 0; frame < chunk.block.count; frame++, packetId = nextPacketId(packetId)) {
        writeU16(chunk.bytes() + chunk.block.idOffset(frame), packetId);
      }
    }
    pieces[count++] = iovec{chunk.bytes() + slice->offset, chunk.block.length - slice->offset};
    total += chunk.block.length - slice->offset;
  }
  return count;
}

void BacklogStore::moveOut(Backlog& backlog, uint8_t* to, uint32_t length) {
  iovec piece;
  while (length > 0 && gather(backlog, &piece, 1, length) == 1) {
    uint32_t taken = std::min(length, static_cast<uint32_t>(piece.iov_len));
    std::memcpy(to, piece.iov_base, taken);
    consume(backlog, taken);
    to += taken;
    length -= taken;
  }
}

void BacklogStore::consume(Backlog& backlog, uint32_t length) {
  backlog.length -= length;
  while (length > 0) {
    Slice* slice = backlog.first;
    uint32_t left = slice->chunk->block.length - slice->offset;
    if (length < left) {
      slice->offset += length;
      return;
    }
    length -= left;
    backlog.first = slice->next;
    unref(slice->chunk);
    memoryBytes_ -= sliceBytes;
    delete slice;
  }
  if (backlog.first == nullptr) backlog.last = nullptr;
}

}  // namespace robust
