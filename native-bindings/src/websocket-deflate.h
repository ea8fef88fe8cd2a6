// The WebSocket extension permessage-deflate (RFC 7692) of one connection.
//
// A few bytes of input can stand for megabytes. So input is held as it arrived, and inflated only as far as the reader has room.
#pragma once

#include <atomic>
#include <memory>

#include "memory.h"
#include "websocket-frames.h"
#include "zlib.h"

namespace robust {

// The result of the negotiation (src/transport/websocket/deflate-offer.ts), and the listener's limit.
struct DeflateOptions {
  int serverWindowBits;
  int clientWindowBits;
  bool keepsContext;         // Our messages may refer to earlier ones.
  uint32_t messageBytesMax;  // The longest inflated message of the client.
};

// The bytes that compressing connections have reserved. It is atomic because a connection may move to another shard and end there.
using DeflateMemory = std::shared_ptr<std::atomic<uint64_t>>;

class WebSocketDeflate {
 public:
  // What zlib may allocate for one connection. Node's zlib takes 64 KiB for the compressor's hash table whatever the window.
  static constexpr uint32_t reservedBytes = 136 * 1024;
  static constexpr int serverWindowBitsMax = 12;
  // The most bytes in one outgoing message, and room that is enough for them in compressed form.
  static constexpr uint32_t plainBytesMax = 16'000;
  static constexpr uint32_t compressedBytesMax = 2 * plainBytesMax;

  // Returns null if the reservation would exceed `memoryBytesMax`, or if zlib is missing or gets no memory.
  static std::unique_ptr<WebSocketDeflate> open(const DeflateOptions& options, DeflateMemory memory, uint64_t memoryBytesMax);
  ~WebSocketDeflate();
  WebSocketDeflate(const WebSocketDeflate&) = delete;
  WebSocketDeflate& operator=(const WebSocketDeflate&) = delete;

  // Writes the payload of one message, and returns its length, or 0 if zlib failed.
  uint32_t compress(const uint8_t* plain, uint32_t length, uint8_t* to);

  // Keeps frames for `decode`. Call it only while `hasInput` is false, because zlib points into the held bytes.
  void hold(const uint8_t* bytes, uint32_t length) { input_.append(bytes, length); }
  bool hasInput() const { return isInflating_ || input_.length > 0; }
  // Writes the content of the held messages, compressed or not, and returns its length. A client's mistake ends `frames`.
  uint32_t decode(WebSocketDecoder& frames, uint8_t* to, uint32_t room);

 private:
  WebSocketDeflate(const DeflateOptions& options, DeflateMemory memory);
  void beginInflating(const uint8_t* bytes, uint32_t length);
  uint32_t continueInflating(WebSocketDecoder& frames, uint8_t* to, uint32_t room);
  static void* allocate(void* opaque, unsigned items, unsigned size);

  DeflateOptions options_;
  DeflateMemory memory_;
  z_stream deflater_{};
  z_stream inflater_{};
  uint64_t allocatedBytes_ = 0;  // zlib frees nothing before the end.
  uint64_t messageBytes_ = 0;    // Inflated bytes of the client's current message.
  Buffer input_;
  uint32_t decodedBytes_ = 0;  // The front of `input_` that the frame decoder has seen.
  bool isInflating_ = false;   // zlib has input left, or may have output left.
  bool needsTail_ = false;     // The current message has a block that only the tail ends.
};

}  // namespace robust
