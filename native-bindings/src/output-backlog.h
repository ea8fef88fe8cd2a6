// Output that the kernel or a carrier has not taken yet.
//
//   Backlog of a:  slice --> slice --> slice          Receivers of the same bytes share one chunk, so a message that waits for
//                    |         |         |            a thousand clients is in memory once. Their packet ids differ, and are
//                  chunk     chunk     chunk          written into the chunk just before each write.
//                              |
//   Backlog of b:            slice
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <unordered_map>

#include "blocks.h"

namespace robust {

struct Slice;
struct Chunk;

// The waiting bytes of one connection. Only a BacklogStore changes it.
struct Backlog {
  Slice* first = nullptr;
  Slice* last = nullptr;
  uint32_t length = 0;
};

// Owns the memory of all backlogs of a reactor.
class BacklogStore {
 public:
  BacklogStore() = default;
  ~BacklogStore() { forgetSources(); }
  BacklogStore(const BacklogStore&) = delete;
  BacklogStore& operator=(const BacklogStore&) = delete;

  // Bytes that are allocated, with those of the bookkeeping.
  uint64_t memoryBytes() const { return memoryBytes_; }

  // Adds `length` bytes for the caller to fill in.
  uint8_t* appendRoom(Backlog& backlog, uint32_t length);
  // Adds a block without copying it, if another backlog got the same since `forgetSources`. `packetId` is that of its first frame.
  void appendShared(Backlog& backlog, const Block& block, uint32_t packetId);
  // The memory that blocks pointed to may change from now on.
  void forgetSources();

  // Describes the front of the backlog, about `bytesMax` at most. The pieces are valid until the next call. Returns how many there are.
  int gather(const Backlog& backlog, iovec* pieces, int piecesMax, uint32_t bytesMax);
  // Moves `length` bytes from the front to `to`.
  void moveOut(Backlog& backlog, uint8_t* to, uint32_t length);
  void consume(Backlog& backlog, uint32_t length);
  void release(Backlog& backlog) { consume(backlog, backlog.length); }

 private:
  Chunk* allocate(uint32_t capacity, uint32_t idOffsetsCount);
  void link(Backlog& backlog, Chunk* chunk, uint32_t packetId);
  void unref(Chunk* chunk);

  std::unordered_map<const uint8_t*, Chunk*> bySource_;  // Each entry holds a reference.
  uint64_t memoryBytes_ = 0;
  uint64_t gatherings_ = 0;
};

}  // namespace robust
