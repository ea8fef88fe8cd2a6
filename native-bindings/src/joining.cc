// Reactor: a compressing connection joins messages that follow each other closely.
//
// A compressed reading is smaller than the headers that WebSocket, TLS and TCP put around each write. Input from the client ends the
// wait, so that neither a request nor a window of acknowledgements is slowed down.
#include <algorithm>

#include "reactor.h"

namespace robust {

namespace {

constexpr uint32_t joinMs = 50;

}  // namespace

void Reactor::flushCompressed(Connection& connection) {
  bool hasMessages = connection.queuedMessages > 0;
  bool followsClosely = hasMessages && connection.pending.length == 0 && output_.nowMs() - connection.messagesWrittenMs < joinMs;
  bool isIdle = connection.phase == Phase::open && !connection.hasSpoken && !connection.stream->hasUnsent();
  uint64_t bytesMax = std::min(WebSocketDeflate::plainBytesMax, connection.lowMarkBytes);
  bool joins = (connection.isJoining || followsClosely) && isIdle && connection.pending.length + output_.queuedBytes(connection) < bytesMax;
  if (hasMessages) connection.hasSpoken = false;
  if (connection.isJoining && !joins) output_.flushPending(connection);
  if (!connection.isJoining && joins) {
    if (joining_.empty()) uv_timer_start(joinTimer_, [](uv_handle_s* handle) { static_cast<Reactor*>(LoopHandles::ownerOf(handle))->endJoining(); }, joinMs, 0);
    joining_.push_back(&connection);
  }
  connection.isJoining = joins;
  output_.flush(connection);
}

// The sockets are served like any that have become writable, so the writes keep to the limits of a turn.
void Reactor::endJoining() {
  for (Connection* connection : joining_) {
    if (!connection->isJoining || connection->phase != Phase::open) continue;
    connection->isJoining = false;
    if (connection->armed != watchNothing) watch(*connection, connection->armed | watchWrite);
  }
  joining_.clear();
}

}  // namespace robust
