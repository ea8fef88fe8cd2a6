// A socket with TLS, WebSocket or both, which the reactor reads and writes like a plain one.
//
//   read:   socket --> TlsSession --> WebSocketDecoder --> arena
//   write:  pieces --> frame header --> TlsSession --> SocketWriter --> socket
//
// Two rules keep the reactor simple. A stream never holds input that it could decode, so epoll alone says when to read. And it
// holds at most one record of output, so everything else waits unencrypted in the backlog, where receivers share it.
//
// With WebSocket compression the record is one message of at most 16,000 uncompressed bytes. The first rule cannot hold there, because
// one read may inflate to more than the reader has room for. The reactor then reads again while `hasInput` is true.
#pragma once

#include <sys/uio.h>

#include <optional>

#include "socket-writer.h"
#include "tls-session.h"
#include "websocket-deflate.h"
#include "websocket-frames.h"

namespace robust {

class Stream {
 public:
  // The caller keeps the ownership of the descriptor.
  explicit Stream(int fd) : writer_(fd) {}

  int fd() const { return writer_.fd(); }
  void startTls(std::shared_ptr<const TlsContext> context) { tls_.emplace(std::move(context), writer_); }
  TlsSession* tls() { return tls_ ? &*tls_ : nullptr; }
  // Must come before `startWebSocket`.
  void startDeflate(std::unique_ptr<WebSocketDeflate> deflate) { deflate_ = std::move(deflate); }
  bool isCompressed() const { return deflate_ != nullptr; }
  // `early` are the bytes that came behind the HTTP request. They are decoded in place; returns the length of their payload.
  uint32_t startWebSocket(uint8_t* early, uint32_t length);
  bool isPlain() const { return !tls_ && !webSocket_; }

  // Works like recv. With TLS `room` must exceed tlsRecordBytes, and errno is EINPROGRESS if only a part of a record arrived.
  ssize_t read(uint8_t* to, uint32_t room);
  // Whether `read` has more to decode without the socket.
  bool hasInput() const { return deflate_ != nullptr && deflate_->hasInput(); }
  // Works like writev, but returns 0 if the socket is full. The caller must offer the rest later, because a frame may have announced it.
  ssize_t write(const iovec* pieces, int count);
  // Sends at most one record without a frame, and keeps what the kernel refuses.
  void send(const uint8_t* bytes, uint32_t length);
  bool hasUnsent() const { return writer_.hasUnsent(); }
  // Returns 0, or the errno that ended the output.
  int flush();
  // Sends the close frame and TLS's close_notify, once. The code for a client's mistake takes the place of `code`.
  void finish(CloseCode code = CloseCode::normal);

 private:
  static constexpr uint32_t ciphertextBytesMax = 64 * 1024;
  // Browsers hand over whole messages, and some libraries refuse those above 1 MiB.
  static constexpr uint32_t frameBytesMax = 256 * 1024;
  // Compressing takes about 10 ms for each MiB, and the socket does not bound input that compresses well.
  static constexpr uint32_t compressedWriteBytesMax = 128 * 1024;

  ssize_t receive(uint8_t* to, uint32_t room);
  ssize_t readCompressed(uint8_t* to, uint32_t room);
  ssize_t writeCompressed(const iovec* pieces, size_t total);
  uint32_t decodeFrames(uint8_t* bytes, uint32_t length);
  void afterFrames();
  int errorAtEnd() const;
  void maybeEndWithTls();
  void endInput(int error);
  void sendControl(Opcode opcode, const uint8_t* payload, uint32_t length);
  void answerPing();

  SocketWriter writer_;
  uint32_t frameLeft_ = 0;  // Payload that the header of the current outgoing frame has announced.
  int inputError_ = 0;
  bool hasInputEnded_ = false;
  bool isFinished_ = false;
  std::unique_ptr<WebSocketDeflate> deflate_;
  std::optional<TlsSession> tls_;
  std::optional<WebSocketDecoder> webSocket_;
};

}  // namespace robust
