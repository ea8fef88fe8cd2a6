#include "output.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "frames.h"

namespace robust {

namespace {

ssize_t sendPieces(int fd, iovec* pieces, int count) {
  if (count == 1) return ::send(fd, pieces[0].iov_base, pieces[0].iov_len, MSG_NOSIGNAL | MSG_DONTWAIT);
  msghdr message{};
  message.msg_iov = pieces;
  message.msg_iovlen = static_cast<size_t>(count);
  return ::sendmsg(fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
}

}  // namespace

Output::Output(double* counters, Traffic traffic) : counters_(counters), traffic_(traffic), hot_(static_cast<uint8_t*>(std::malloc(hotBytes))) {
  if (hot_ == nullptr) abort();
}

Output::~Output() { std::free(hot_); }

void Output::flush(Connection& connection) {
  uint32_t index = connection.firstSegment;
  if (index == noSegment) return;
  dropSegments(connection);
  if (connection.isOutputDead) return;
  traffic_.of(connection)[TRAFFIC_MESSAGES_OUT] += connection.queuedMessages;
  if (connection.queuedMessages > 0) {
    counters_[COUNTER_JOINABLE_WRITES] += connection.queuedMessages > 1 || nowMs_ - connection.messagesWrittenMs < OUTPUT_JOIN_MS;
    connection.messagesWrittenMs = nowMs_;
  }
  connection.queuedMessages = 0;
  written_ = 0;
  bool isTurnUsedUp = payload_ != nullptr && payloadBytesWritten_ + payload_->length > OUTPUT_TURN_BYTES;
  if (!isTurnUsedUp && connection.fd >= 0 && connection.pending.length == 0 && connection.phase != Phase::connecting && !connection.isJoining) {
    isBlocked_ = false;
    writeSegments(connection, index);
    if (!isBlocked_) return;
  }
  for (uint64_t skipped = written_; index != noSegment; index = segments_[index].next) {
    const Segment& segment = segments_[index];
    if (skipped < segment.length) keep(connection, segment, static_cast<uint32_t>(skipped));
    skipped -= std::min<uint64_t>(skipped, segment.length);
  }
}

uint64_t Output::queuedBytes(const Connection& connection) const {
  uint64_t bytes = 0;
  for (uint32_t index = connection.firstSegment; index != noSegment; index = segments_[index].next) bytes += segments_[index].length;
  return bytes;
}

void Output::flushWithPayload(Connection& connection, const Payload& payload) {
  link(connection, Segment{payload.bytes, payload.length, noSegment, noBlock, 0});
  payload_ = &payload;
  written_ = 0;
  flush(connection);
  payload_ = nullptr;
  payloadBytesWritten_ += written_;
}

void Output::writeSegments(Connection& connection, uint32_t index) {
  if (segments_[index].next == noSegment) {
    // The commonest case by far: one segment.
    const Segment& segment = segments_[index];
    if (segment.block == noBlock) {
      addDirect(connection, segment.bytes, segment.length);
    } else {
      addBlock(connection, blocks_[segment.block], segment.packetId);
    }
  } else {
    for (; index != noSegment && !isBlocked_; index = segments_[index].next) {
      const Segment& segment = segments_[index];
      if (segment.block != noBlock) {
        addBlock(connection, blocks_[segment.block], segment.packetId);
      } else if (segment.length >= directBytes) {
        addDirect(connection, segment.bytes, segment.length);
      } else {
        addCopy(connection, segment.bytes, segment.length);
      }
    }
  }
  writePieces(connection);
}

uint8_t* Output::hotRoom(Connection& connection, uint32_t length) {
  if (hotBytes - hotUsed_ < length || piecesCount_ == piecesMax) writePieces(connection);
  uint8_t* room = hot_ + hotUsed_;
  hotUsed_ += length;
  if (piecesCount_ > 0) {
    iovec& last = pieces_[piecesCount_ - 1];
    if (static_cast<uint8_t*>(last.iov_base) + last.iov_len == room) {
      last.iov_len += length;
      return room;
    }
  }
  pieces_[piecesCount_++] = iovec{room, length};
  return room;
}

void Output::addCopy(Connection& connection, const uint8_t* bytes, uint32_t length) {
  std::memcpy(hotRoom(connection, length), bytes, length);
}

void Output::addDirect(Connection& connection, const uint8_t* bytes, uint32_t length) {
  if (piecesCount_ == piecesMax) writePieces(connection);
  pieces_[piecesCount_++] = iovec{const_cast<uint8_t*>(bytes), length};
}

void Output::addBlock(Connection& connection, const Block& block, uint32_t packetId) {
  if (block.length <= hotBytes) {
    copyWithIds(block, packetId, hotRoom(connection, block.length));
    return;
  }
  // Larger than the hot buffer: only the packet ids are written there, between pieces of the block itself.
  uint32_t at = 0;
  for (uint32_t frame = 0; frame < block.count; frame++) {
    uint32_t idAt = block.idOffset(frame);
    uint32_t before = idAt - at;
    if (before < directBytes) {
      addCopy(connection, block.bytes + at, before);
    } else {
      addDirect(connection, block.bytes + at, before);
    }
    writeU16(hotRoom(connection, 2), packetId);
    packetId = nextPacketId(packetId);
    at = idAt + 2;
  }
  addDirect(connection, block.bytes + at, block.length - at);
}

void Output::writePieces(Connection& connection) {
  if (!isBlocked_ && piecesCount_ > 0) {
    size_t length = 0;
    for (int at = 0; at < piecesCount_; at++) length += pieces_[at].iov_len;
    uint32_t written = write(connection, pieces_, piecesCount_);
    written_ += written;
    isBlocked_ = written < length;
  }
  piecesCount_ = 0;
  hotUsed_ = 0;
}

uint32_t Output::write(Connection& connection, iovec* pieces, int count) {
  ssize_t written = connection.stream == nullptr ? sendPieces(connection.fd, pieces, count) : connection.stream->write(pieces, count);
  counters_[COUNTER_WRITES] += 1;
  if (written < 0) {
    if (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR && errno != ENOBUFS) {
      connection.isOutputDead = true;
      connection.error = errno;
    }
    return 0;
  }
  countWritten(connection, static_cast<uint32_t>(written));
  return static_cast<uint32_t>(written);
}

// The connection's own limit is checked before anything is allocated. Only a segment at the front of `pending` can be partly written.
void Output::keep(Connection& connection, const Segment& segment, uint32_t written) {
  if (connection.isOutputDead || connection.isOverBudget) return;
  uint32_t length = segment.length - written;
  if (length > connection.outputBytesMax - connection.waiting) {
    connection.isOverBudget = true;
    return;
  }
  Backlog& pending = connection.pending;
  if (payload_ != nullptr && segment.next == noSegment) {
    store_.appendPayload(pending, *payload_);
    store_.consume(pending, written);
  } else if (connection.framing == FRAMING_MQTT && segment.length >= sharedBytesMin && store_.memoryBytes() + length > unsharedMemoryMax) {
    store_.appendShared(pending, segment.block == noBlock ? Block{segment.bytes, segment.length} : blocks_[segment.block], segment.packetId);
    store_.consume(pending, written);
  } else if (segment.block == noBlock) {
    std::memcpy(store_.appendRoom(pending, length), segment.bytes + written, length);
  } else {
    copyWithIds(blocks_[segment.block], segment.packetId, store_.appendRoom(pending, segment.length));
    store_.consume(pending, written);
  }
  if (connection.waiting == 0) connection.progressTick = tick_;
  connection.waiting += length;
  counters_[COUNTER_OUTPUT_BYTES] += length;
}

void Output::flushPending(Connection& connection, uint32_t readyCount) {
  if (connection.stream != nullptr && connection.stream->flush() != 0) connection.isOutputDead = true;
  if (connection.pending.fileRanges > 0 && !flushFiles(connection)) return;
  iovec pieces[backlogPiecesMax];
  bool isPaced = connection.pending.payloadBytes > 0;
  uint32_t bytesMax = isPaced ? std::clamp(OUTPUT_TURN_BYTES / readyCount, payloadShareBytesMin, backlogWriteBytes) : backlogWriteBytes;
  while (connection.pending.length > 0 && !connection.isOutputDead) {
    uint32_t written = write(connection, pieces, store_.gather(connection.pending, pieces, backlogPiecesMax, bytesMax));
    if (written == 0) return;
    counters_[COUNTER_BACKLOG_BYTES] += written;
    store_.consume(connection.pending, written);
    subtractWaiting(connection, written);
    if (isPaced || (connection.stream != nullptr && connection.stream->isCompressed())) return;
  }
}

void Output::deliver(Connection& connection, uint8_t* to, uint32_t length) {
  store_.moveOut(connection.pending, to, length);
  deliveredBytes_ += length;
  countWritten(connection, length);
  counters_[COUNTER_WRITES] += 1;
}

void Output::acknowledge(Connection& connection, uint32_t bytes) {
  uint32_t taken = std::min(bytes, connection.waiting - connection.pending.length);
  deliveredBytes_ -= taken;
  if (taken > 0) subtractWaiting(connection, taken);
}

void Output::discard(Connection& connection) {
  deliveredBytes_ -= connection.waiting - connection.pending.length;
  store_.release(connection.pending);
  subtractWaiting(connection, connection.waiting);
}

void Output::subtractWaiting(Connection& connection, uint32_t bytes) {
  connection.waiting -= bytes;
  connection.kernelBytes = 0;
  connection.progressTick = tick_;
  counters_[COUNTER_OUTPUT_BYTES] -= bytes;
  publishMemory();
}

}  // namespace robust
