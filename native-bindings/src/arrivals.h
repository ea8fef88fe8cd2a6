// Accepted sockets that are not connections of the reactor yet: a PROXY header, a TLS handshake or a WebSocket upgrade comes first.
// src/transport/native/native-gate.ts decides the steps and their deadlines; this class owns the sockets and says when they are ready.
#pragma once

#include <memory>
#include <unordered_map>

#include "handshake-thread.h"
#include "libuv.h"
#include "stream.h"

namespace robust {

class Arrivals {
 public:
  // So many sockets are reported in one iteration of the event loop, which bounds their share of it.
  static constexpr uint32_t batchMax = 64;

  // `onReady` gets the number of descriptors in `ready`, which has room for `batchMax`.
  Arrivals(uv_loop_s* loop, int32_t* ready, std::function<void(uint32_t)> onReady) : handles_(loop), ready_(ready), onReady_(std::move(onReady)) {}

  // Returns 0 or errno.
  int open();
  // Closes every socket at once, and calls `onReleased` when the loop has let go of the handles.
  void close(std::function<void()> onReleased);

  // Takes the ownership of the descriptor. Returns false if it is here already.
  bool add(int fd);
  // Returns null for an unknown descriptor, and while the handshake thread has the stream.
  Stream* find(int fd);
  // Reports the socket once, when it can be read or has made room for unsent bytes.
  bool watch(Stream& stream);
  // Reports the socket when the handshake has ended, and its complement when the handshake begins to wait for the client.
  bool startTls(Stream& stream, std::shared_ptr<const TlsContext> context);
  // Returns false if the connections that arrived here already reserve too much of `memoryBytesMax`, wherever they are now.
  bool startDeflate(Stream& stream, const DeflateOptions& options, uint64_t memoryBytesMax);
  // Makes a running handshake fail.
  void interrupt(int fd);
  // The caller owns the stream and its descriptor from now on.
  std::unique_ptr<Stream> take(Stream& stream);

 private:
  struct Entry {
    std::unique_ptr<Stream> stream;
    bool isRegistered = false;
    bool isInHandshake = false;
  };

  void poll();

  LoopHandles handles_;
  int32_t* ready_;
  std::function<void(uint32_t)> onReady_;
  uv_handle_s* poll_ = nullptr;
  int epoll_ = -1;
  std::unordered_map<int, Entry> entries_;
  DeflateMemory deflateMemory_ = std::make_shared<std::atomic<uint64_t>>(0);
  HandshakeThread thread_;
};

}  // namespace robust
