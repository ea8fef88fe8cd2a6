#include "websocket-deflate.h"

#include <algorithm>

namespace robust {

namespace {

// The end of an empty stored block, which the sender of a message removes and the receiver appends (section 7.2).
constexpr uint8_t tail[] = {0x00, 0x00, 0xff, 0xff};
// Level 3 makes JSON readings a tenth longer, and level 9 hardly shorter.
constexpr int level = 6;
// Blocks of up to 1,023 symbols, in a buffer of 5 KiB.
constexpr int memoryLevel = 4;

}  // namespace

std::unique_ptr<WebSocketDeflate> WebSocketDeflate::open(const DeflateOptions& options, DeflateMemory memory, uint64_t memoryBytesMax) {
  if (!hasZlib() || *memory + reservedBytes > memoryBytesMax) return nullptr;
  std::unique_ptr<WebSocketDeflate> made(new WebSocketDeflate(options, std::move(memory)));
  constexpr int size = sizeof(z_stream);
  // Negative window bits mean no zlib header.
  if (deflateInit2_(&made->deflater_, level, Z_DEFLATED, -options.serverWindowBits, memoryLevel, Z_DEFAULT_STRATEGY, ZLIB_VERSION, size) != Z_OK) return nullptr;
  if (inflateInit2_(&made->inflater_, -options.clientWindowBits, ZLIB_VERSION, size) != Z_OK) return nullptr;
  return made;
}

WebSocketDeflate::WebSocketDeflate(const DeflateOptions& options, DeflateMemory memory) : options_(options), memory_(std::move(memory)) {
  *memory_ += reservedBytes;
  for (z_stream* stream : {&deflater_, &inflater_}) {
    stream->zalloc = allocate;
    stream->zfree = [](void*, void* address) { std::free(address); };
    stream->opaque = this;
  }
}

// zlib ignores the end of a stream that it has not begun.
WebSocketDeflate::~WebSocketDeflate() {
  deflateEnd(&deflater_);
  inflateEnd(&inflater_);
  input_.release();
  *memory_ -= reservedBytes;
}

void* WebSocketDeflate::allocate(void* opaque, unsigned items, unsigned size) {
  WebSocketDeflate& self = *static_cast<WebSocketDeflate*>(opaque);
  uint64_t bytes = static_cast<uint64_t>(items) * size;
  if (self.allocatedBytes_ + bytes > reservedBytes) return nullptr;
  self.allocatedBytes_ += bytes;
  return std::malloc(bytes);
}

uint32_t WebSocketDeflate::compress(const uint8_t* plain, uint32_t length, uint8_t* to) {
  deflater_.next_in = plain;
  deflater_.avail_in = length;
  deflater_.next_out = to;
  deflater_.avail_out = compressedBytesMax;
  bool isWhole = deflate(&deflater_, options_.keepsContext ? Z_SYNC_FLUSH : Z_FULL_FLUSH) == Z_OK && deflater_.avail_out > 0;
  return isWhole ? compressedBytesMax - deflater_.avail_out - sizeof tail : 0;
}

uint32_t WebSocketDeflate::decode(WebSocketDecoder& frames, uint8_t* to, uint32_t room) {
  uint32_t filled = 0;
  while (filled < room && frames.closeCode() == CloseCode::none) {
    if (isInflating_) {
      filled += continueInflating(frames, to + filled, room - filled);
    } else if (frames.takeEndOfCompressedMessage()) {
      if (needsTail_) beginInflating(tail, sizeof tail);
      needsTail_ = false;
      messageBytes_ = 0;
    } else if (decodedBytes_ < input_.length) {
      uint8_t* part = input_.data + decodedBytes_;
      uint32_t length = frames.lengthOfPart(std::min(input_.length - decodedBytes_, room - filled));
      uint32_t payload = frames.decode(part, length);
      decodedBytes_ += length;
      if (!frames.isCompressed()) {
        std::memcpy(to + filled, part, payload);
        filled += payload;
      } else if (payload > 0) {
        beginInflating(part, payload);
        needsTail_ = true;
      }
    } else {
      break;
    }
  }
  if (frames.closeCode() != CloseCode::none || (!isInflating_ && decodedBytes_ == input_.length)) {
    input_.release();
    decodedBytes_ = 0;
    isInflating_ = false;
  }
  return filled;
}

void WebSocketDeflate::beginInflating(const uint8_t* bytes, uint32_t length) {
  inflater_.next_in = bytes;
  inflater_.avail_in = length;
  isInflating_ = true;
}

uint32_t WebSocketDeflate::continueInflating(WebSocketDecoder& frames, uint8_t* to, uint32_t room) {
  inflater_.next_out = to;
  inflater_.avail_out = room;
  int status = inflate(&inflater_, Z_SYNC_FLUSH);
  uint32_t length = room - inflater_.avail_out;
  isInflating_ = inflater_.avail_in > 0 || inflater_.avail_out == 0;
  if (status == Z_STREAM_END) {
    // More blocks may follow a final one, and may refer to it (section 7.2.3.4).
    inflateResetKeep(&inflater_);
    if (inflater_.avail_in == 0) needsTail_ = false;
  } else if (status != Z_OK && status != Z_BUF_ERROR) {
    frames.fail(status == Z_MEM_ERROR ? CloseCode::internalError : CloseCode::invalidData);
  }
  messageBytes_ += length;
  if (messageBytes_ <= options_.messageBytesMax) return length;
  frames.fail(CloseCode::messageTooBig);
  return length - static_cast<uint32_t>(messageBytes_ - options_.messageBytesMax);
}

}  // namespace robust
