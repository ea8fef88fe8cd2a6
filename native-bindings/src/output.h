// What leaves in a turn: per connection a list of segments, and one write for all of them.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <vector>

#include "blocks.h"
#include "connection.h"
#include "layout.h"
#include "memory.h"

namespace robust {

class Output {
 public:
  Output(double* counters, Traffic traffic);
  ~Output();
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  Bump& bump() { return bump_; }
  std::vector<Block>& blocks() { return blocks_; }
  // Connections that have segments, or whose state changed and wants a look at the end of the turn.
  std::vector<Connection*>& dirty() { return dirty_; }

  void markDirty(Connection& connection) {
    if (connection.isDirty) return;
    connection.isDirty = true;
    dirty_.push_back(&connection);
  }

  // Bytes that stay valid until the flush. Contiguous ones become one segment.
  void appendRaw(Connection& connection, const uint8_t* bytes, uint32_t length) {
    if (connection.lastSegment != noSegment) {
      Segment& last = segments_[connection.lastSegment];
      if (last.block == noBlock && last.bytes + last.length == bytes) {
        last.length += length;
        return;
      }
    }
    link(connection, Segment{bytes, length, noSegment, noBlock, 0});
  }

  // A block whose packet ids are written when it is flushed.
  void appendBlock(Connection& connection, uint32_t block, uint32_t packetId) {
    link(connection, Segment{nullptr, blocks_[block].length, noSegment, block, packetId});
  }

  // So many segments, or so much memory of the turn, that it is better to flush before the next command.
  bool isCrowded() const { return segments_.size() >= segmentsMax; }

  // Hands the segments to the kernel, in one write where it takes that. What it does not take goes to `pending`.
  // For a virtual connection, one whose socket is not writable, or one that joins messages, all of it goes there.
  void flush(Connection& connection);
  uint64_t queuedBytes(const Connection& connection) const;
  // Writes what is pending. The caller watches for writability again if some is left.
  // While large payloads wait, the connection writes only its share of a turn in which `readyCount` sockets are ready.
  void flushPending(Connection& connection, uint32_t readyCount = 1);
  // Flushes the connection's segments and then the payload, whose memory is not needed after the call.
  void flushWithPayload(Connection& connection, const Payload& payload);
  // Flushes the connection's segments and then the parts, whose memory and descriptors are not needed after the call.
  void flushWithFiles(Connection& connection, const std::vector<OutputPart>& parts);
  // Reads ranges that have waited too long into memory, so that a slow reader keeps no deleted file on the disk. Returns their bytes.
  uint64_t loadOldRanges(Connection& connection);
  void dropSegments(Connection& connection) { connection.firstSegment = connection.lastSegment = noSegment; }
  // Moves pending bytes of a virtual connection to `to`. They count as waiting until `acknowledge`.
  void deliver(Connection& connection, uint8_t* to, uint32_t length);
  void acknowledge(Connection& connection, uint32_t bytes);
  // Forgets all that waits for a connection that is closed.
  void discard(Connection& connection);
  // Frees the memory only. At the end of a thread the counters, which belong to JS, may be gone.
  void releasePending(Connection& connection) { store_.release(connection.pending); }

  // Memory of waiting output, without large payloads. A carrier holds what it was given twice: as it came, and encrypted or framed.
  uint64_t memoryBytes() const { return store_.memoryBytes() + 2 * deliveredBytes_; }
  uint64_t payloadMemoryBytes() const { return store_.payloadMemoryBytes(); }
  bool holds(const Payload& payload) { return store_.holds(payload); }
  void setNow(uint32_t nowMs) { nowMs_ = nowMs; }
  uint32_t nowMs() const { return nowMs_; }
  void onTick() { tick_++; }
  uint32_t tick() const { return tick_; }
  uint32_t stalledTicks(const Connection& connection) const { return tick_ - connection.progressTick; }

  void countWritten(const Connection& connection, uint32_t bytes) {
    counters_[COUNTER_BYTES_OUT] += bytes;
    traffic_.of(connection)[TRAFFIC_BYTES_OUT] += bytes;
  }

  // Every dirty connection was flushed: no segment refers to the scratch any more.
  void resetSegments() {
    segments_.clear();
    store_.forgetSources();
    publishMemory();
  }
  // The batch of commands is over: block numbers start again.
  void resetTurn() {
    resetSegments();
    blocks_.clear();
    bump_.reset();
    payloadBytesWritten_ = 0;
  }

 private:
  static constexpr uint32_t noBlock = UINT32_MAX;
  static constexpr uint32_t payloadShareBytesMin = 16 * 1024;
  static constexpr uint32_t segmentsMax = 1u << 18;
  static constexpr uint32_t hotBytes = 64 * 1024;
  static constexpr uint32_t directBytes = 4096;  // A raw segment of this length is not copied.
  static constexpr int piecesMax = 64;
  // Sharing a chunk pays off only for segments of some length, and not before backlogs take some memory.
  static constexpr uint32_t sharedBytesMin = 128;
  static constexpr uint32_t unsharedMemoryMax = 1024 * 1024;
  static constexpr uint32_t fileTicksMax = 10;
  static constexpr int backlogPiecesMax = 256;
  static constexpr uint32_t backlogWriteBytes = 1024 * 1024;

  struct Segment {
    const uint8_t* bytes;
    uint32_t length;
    uint32_t next;
    uint32_t block;
    uint32_t packetId;
  };

  void link(Connection& connection, const Segment& segment) {
    uint32_t index = static_cast<uint32_t>(segments_.size());
    segments_.push_back(segment);
    if (connection.lastSegment == noSegment) {
      connection.firstSegment = index;
      markDirty(connection);
    } else {
      segments_[connection.lastSegment].next = index;
    }
    connection.lastSegment = index;
  }

  // The pieces of one write: parts of the hot buffer and memory that is not copied.
  void addCopy(Connection& connection, const uint8_t* bytes, uint32_t length);
  void addDirect(Connection& connection, const uint8_t* bytes, uint32_t length);
  uint8_t* hotRoom(Connection& connection, uint32_t length);
  void addBlock(Connection& connection, const Block& block, uint32_t packetId);
  // Writes the pieces, unless the kernel has refused some of this flush already.
  void writePieces(Connection& connection);
  // One system call. Returns the bytes that the kernel took.
  uint32_t write(Connection& connection, iovec* pieces, int count);
  uint32_t writeRange(Connection& connection, OutputPart range);
  // Writes `pending` up to its last range of a file. Returns whether it got that far.
  bool flushFiles(Connection& connection);
  void writeSegments(Connection& connection, uint32_t index);
  // Adds a segment to `pending`, without its first `written` bytes.
  void keep(Connection& connection, const Segment& segment, uint32_t written);
  void subtractWaiting(Connection& connection, uint32_t bytes);
  void publishMemory() {
    counters_[COUNTER_OUTPUT_MEMORY] = static_cast<double>(memoryBytes() + payloadMemoryBytes());
    counters_[COUNTER_PAYLOAD_MEMORY] = static_cast<double>(payloadMemoryBytes());
  }

  double* counters_;
  Traffic traffic_;
  Bump bump_;
  std::vector<Segment> segments_;
  std::vector<Block> blocks_;
  std::vector<Connection*> dirty_;
  uint8_t* hot_;  // Small enough to stay in the second-level cache.
  uint32_t hotUsed_ = 0;
  iovec pieces_[piecesMax];
  int piecesCount_ = 0;
  uint64_t written_ = 0;    // Bytes of the current flush that the kernel took,
  bool isBlocked_ = false;  // and whether it refused some.
  BacklogStore store_;
  const Payload* payload_ = nullptr;  // Set during `flushWithPayload`, where it is the last segment.
  uint64_t payloadBytesWritten_ = 0;  // By `flushWithPayload` in this batch of commands.
  uint64_t deliveredBytes_ = 0;  // Given to carriers and not acknowledged.
  uint32_t tick_ = 0;
  uint32_t nowMs_ = 0;  // Since the reactor began, as of the last flush of all connections. It wraps around.
};

}  // namespace robust
