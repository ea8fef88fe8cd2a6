#include "stream.h"

#include <algorithm>

namespace robust {

namespace {

// Reads a list of pieces from front to back.
class PieceReader {
 public:
  explicit PieceReader(const iovec* pieces) : piece_(pieces) {}

  // Returns the next bytes if one piece has all of them, and otherwise null.
  const uint8_t* takeContiguous(size_t length) {
    if (piece_->iov_len - offset_ < length) return nullptr;
    const uint8_t* bytes = static_cast<const uint8_t*>(piece_->iov_base) + offset_;
    offset_ += length;
    if (offset_ == piece_->iov_len) {
      piece_++;
      offset_ = 0;
    }
    return bytes;
  }

  void copyTo(uint8_t* to, size_t length) {
    while (length > 0) {
      size_t count = std::min(length, piece_->iov_len - offset_);
      to = std::copy_n(takeContiguous(count), count, to);
      length -= count;
    }
  }

 private:
  const iovec* piece_;
  size_t offset_ = 0;
};

ssize_t failWith(int error) {
  errno = error;
  return -1;
}

}  // namespace

uint32_t Stream::startWebSocket(uint8_t* early, uint32_t length) {
  webSocket_.emplace(isCompressed());
  if (!isCompressed()) return decodeFrames(early, length);
  deflate_->hold(early, length);
  return 0;
}

ssize_t Stream::read(uint8_t* to, uint32_t room) {
  if (hasInputEnded_) return inputError_ == 0 ? 0 : failWith(inputError_);
  if (isCompressed() && webSocket_) return readCompressed(to, room);
  ssize_t plaintext = receive(to, room);
  if (plaintext < 0) return errno == 0 ? 0 : -1;
  uint32_t payload = webSocket_ ? decodeFrames(to, static_cast<uint32_t>(plaintext)) : static_cast<uint32_t>(plaintext);
  maybeEndWithTls();
  return payload > 0 ? payload : failWith(plaintext == 0 ? EINPROGRESS : EAGAIN);
}

// Returns the length of the plaintext, which may be 0. After -1, errno is 0 if the input has ended in order.
inline ssize_t Stream::receive(uint8_t* to, uint32_t room) {
  uint8_t ciphertext[ciphertextBytesMax];
  ssize_t received = tls_ ? ::recv(fd(), ciphertext, std::min(room - tlsRecordBytes, ciphertextBytesMax), MSG_DONTWAIT) : ::recv(fd(), to, room, MSG_DONTWAIT);
  if (received < 0) return received;
  if (received == 0) {
    isFinished_ = true;
    return failWith(errorAtEnd());
  }
  return tls_ ? tls_->decrypt(ciphertext, static_cast<uint32_t>(received), to) : received;
}

ssize_t Stream::readCompressed(uint8_t* to, uint32_t room) {
  if (!hasInput()) {
    uint8_t frames[2 * tlsRecordBytes];
    ssize_t plaintext = receive(frames, sizeof frames);
    if (plaintext < 0) return -1;
    deflate_->hold(frames, static_cast<uint32_t>(plaintext));
  }
  bool hadInput = hasInput();
  uint32_t payload = deflate_->decode(*webSocket_, to, room);
  afterFrames();
  if (!hasInput()) maybeEndWithTls();
  return payload > 0 ? payload : failWith(hadInput ? EAGAIN : EINPROGRESS);
}

uint32_t Stream::decodeFrames(uint8_t* bytes, uint32_t length) {
  uint32_t payload = webSocket_->decode(bytes, length);
  afterFrames();
  return payload;
}

void Stream::afterFrames() {
  answerPing();
  if (webSocket_->closeCode() != CloseCode::none) endInput(webSocket_->closeCode() == CloseCode::normal ? 0 : EPROTO);
}

// A WebSocket that ends without a close frame has ended abnormally.
int Stream::errorAtEnd() const { return webSocket_ ? ECONNABORTED : 0; }

void Stream::maybeEndWithTls() {
  if (tls_ && tls_->state() != TlsSession::State::open) endInput(tls_->state() == TlsSession::State::failed ? EPROTO : errorAtEnd());
}

// The data before the end is delivered first. The shutdown keeps the socket readable for epoll, so the next read reports the end.
void Stream::endInput(int error) {
  if (hasInputEnded_) return;
  hasInputEnded_ = true;
  inputError_ = error;
  ::shutdown(fd(), SHUT_RD);
}

ssize_t Stream::write(const iovec* pieces, int count) {
  size_t total = 0;
  for (int at = 0; at < count; at++) total += pieces[at].iov_len;
  if (isCompressed()) return writeCompressed(pieces, total);
  PieceReader source(pieces);
  uint8_t record[tlsRecordBytes];
  size_t left = total;
  flush();
  while (left > 0 && writer_.isWritable()) {
    uint32_t header = 0;
    if (webSocket_ && frameLeft_ == 0) {
      frameLeft_ = static_cast<uint32_t>(std::min<size_t>(left, frameBytesMax));
      header = writeFrameHeader(record, Opcode::binary, frameLeft_);
    }
    uint32_t recordBytes = tls_ ? tls_->nextRecordBytes() : tlsRecordBytes;
    uint32_t length = static_cast<uint32_t>(std::min<size_t>(left, recordBytes - header));
    if (webSocket_) {
      length = std::min(length, frameLeft_);
      frameLeft_ -= length;
    }
    const uint8_t* direct = header == 0 ? source.takeContiguous(length) : nullptr;
    if (direct == nullptr) source.copyTo(record + header, length);
    left -= length;
    writer_.expectMore(left > 0);
    send(direct == nullptr ? record : direct, header + length);
    writer_.expectMore(false);
    answerPing();
  }
  return writer_.error() == 0 ? static_cast<ssize_t>(total - left) : failWith(writer_.error());
}

// Bytes count as written once they are compressed, because the compressor cannot take them back. Each message is sent or kept whole.
ssize_t Stream::writeCompressed(const iovec* pieces, size_t total) {
  PieceReader source(pieces);
  uint8_t plain[WebSocketDeflate::plainBytesMax];
  uint8_t frame[frameHeaderBytesMax + WebSocketDeflate::compressedBytesMax];
  uint8_t* const payload = frame + frameHeaderBytesMax;
  const size_t most = std::min<size_t>(total, compressedWriteBytesMax);
  size_t written = 0;
  flush();
  while (written < most && writer_.isWritable()) {
    uint32_t length = static_cast<uint32_t>(std::min(most - written, sizeof plain));
    source.copyTo(plain, length);
    written += length;
    uint32_t payloadBytes = deflate_->compress(plain, length, payload);
    if (payloadBytes == 0) {
      writer_.fail(EPROTO);
      break;
    }
    uint8_t header[frameHeaderBytesMax];
    uint32_t headerBytes = writeFrameHeader(header, Opcode::binary, payloadBytes);
    header[0] |= compressedBit;
    std::memcpy(payload - headerBytes, header, headerBytes);
    for (const uint8_t *at = payload - headerBytes, *end = payload + payloadBytes; at < end;) {
      uint32_t count = std::min(static_cast<uint32_t>(end - at), tls_ ? tls_->nextRecordBytes() : UINT32_MAX);
      send(at, count);
      at += count;
    }
    answerPing();
  }
  return writer_.error() == 0 ? static_cast<ssize_t>(written) : failWith(writer_.error());
}

int Stream::flush() {
  writer_.flush();
  answerPing();
  return writer_.error();
}

void Stream::send(const uint8_t* bytes, uint32_t length) {
  if (tls_) {
    tls_->write(bytes, length);
  } else {
    writer_.write(bytes, length);
  }
}

void Stream::sendControl(Opcode opcode, const uint8_t* payload, uint32_t length) {
  uint8_t frame[frameHeaderBytesMax + controlPayloadBytesMax];
  uint32_t header = writeFrameHeader(frame, opcode, length);
  std::memcpy(frame + header, payload, length);
  send(frame, header + length);
}

// A pong goes between two frames, and only into a socket that has room, so pings cannot make output pile up.
void Stream::answerPing() {
  if (!webSocket_ || !webSocket_->ping().isDue || frameLeft_ > 0 || isFinished_ || !writer_.isWritable()) return;
  WebSocketDecoder::Ping& ping = webSocket_->ping();
  ping.isDue = false;
  sendControl(Opcode::pong, ping.payload, ping.length);
}

void Stream::finish(CloseCode code) {
  if (isFinished_ || frameLeft_ > 0 || writer_.error() != 0) return;
  isFinished_ = true;
  if (webSocket_) {
    uint16_t number = static_cast<uint16_t>(webSocket_->closeCode() == CloseCode::none ? code : webSocket_->closeCode());
    const uint8_t payload[] = {static_cast<uint8_t>(number >> 8), static_cast<uint8_t>(number)};
    sendControl(Opcode::close, payload, sizeof payload);
  }
  if (tls_) tls_->sendCloseNotify();
}

}  // namespace robust
