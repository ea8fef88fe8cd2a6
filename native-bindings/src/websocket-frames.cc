#include "websocket-frames.h"

#include <algorithm>
#include <cstring>

namespace robust {

namespace {

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the mask is rotated as a little-endian number");

constexpr uint8_t finalBit = 0x80;
constexpr uint8_t reservedBits = 0x70;
constexpr uint8_t maskedBit = 0x80;
constexpr uint8_t lengthBits = 0x7f;
constexpr uint8_t twoByteLength = 126;
constexpr uint8_t eightByteLength = 127;
constexpr uint32_t maskBytes = 4;

uint32_t extendedLengthBytes(uint8_t length) { return length == eightByteLength ? 8 : length == twoByteLength ? 2 : 0; }

bool isData(Opcode opcode) { return opcode == Opcode::binary || opcode == Opcode::continuation; }

}  // namespace

uint32_t writeFrameHeader(uint8_t* to, Opcode opcode, uint32_t payloadBytes) {
  to[0] = finalBit | static_cast<uint8_t>(opcode);
  to[1] = payloadBytes < twoByteLength ? static_cast<uint8_t>(payloadBytes) : payloadBytes <= UINT16_MAX ? twoByteLength : eightByteLength;
  uint32_t length = 2 + extendedLengthBytes(to[1]);
  for (uint32_t at = length - 1; at >= 2; at--, payloadBytes >>= 8) to[at] = static_cast<uint8_t>(payloadBytes);
  return length;
}

uint32_t WebSocketDecoder::decode(uint8_t* bytes, uint32_t length) {
  uint32_t filled = 0;
  for (uint32_t at = 0; at < length && closeCode_ == CloseCode::none;) {
    if (payloadLeft_ == 0) {
      takeHeaderByte(bytes[at++]);
      continue;
    }
    uint32_t count = static_cast<uint32_t>(std::min<uint64_t>(payloadLeft_, length - at));
    if (isData(opcode())) {
      unmask(bytes + at, bytes + filled, count);
      filled += count;
    } else if (opcode() == Opcode::ping) {
      unmask(bytes + at, ping_.payload + ping_.length, count);
      ping_.length += static_cast<uint8_t>(count);
    }
    at += count;
    payloadLeft_ -= count;
    if (payloadLeft_ == 0) endFrame();
  }
  return filled;
}

uint32_t WebSocketDecoder::lengthOfPart(uint32_t available) const { return static_cast<uint32_t>(std::clamp<uint64_t>(payloadLeft_, 1, available)); }

bool WebSocketDecoder::takeEndOfCompressedMessage() {
  if (!isCompressed_ || isInMessage_ || headerLength_ > 0) return false;
  isCompressed_ = false;
  return true;
}

uint32_t WebSocketDecoder::headerBytes() const { return 2 + extendedLengthBytes(header_[1] & lengthBits) + maskBytes; }

void WebSocketDecoder::takeHeaderByte(uint8_t byte) {
  header_[headerLength_++] = byte;
  if (headerLength_ == 2) {
    closeCode_ = checkFirstBytes();
  } else if (headerLength_ == headerBytes()) {
    beginPayload();
  }
}

CloseCode WebSocketDecoder::checkFirstBytes() const {
  if ((header_[1] & maskedBit) == 0) return CloseCode::protocolError;
  if (uint8_t reserved = header_[0] & reservedBits; reserved != 0) {
    bool beginsMessage = opcode() == Opcode::binary || opcode() == Opcode::text;
    if (reserved != compressedBit || !takesCompressed_ || !beginsMessage) return CloseCode::protocolError;
  }
  bool isValid = false;
  switch (opcode()) {
    case Opcode::text: return CloseCode::unsupportedData;  // [MQTT-6.0.0-1]
    case Opcode::binary: isValid = !isInMessage_; break;
    case Opcode::continuation: isValid = isInMessage_; break;
    case Opcode::close:
    case Opcode::ping:
    case Opcode::pong: isValid = (header_[0] & finalBit) != 0 && (header_[1] & lengthBits) <= controlPayloadBytesMax; break;
  }
  return isValid ? CloseCode::none : CloseCode::protocolError;
}

void WebSocketDecoder::beginPayload() {
  uint32_t maskAt = headerLength_ - maskBytes;
  payloadLeft_ = maskAt == 2 ? header_[1] & lengthBits : 0;
  for (uint32_t at = 2; at < maskAt; at++) payloadLeft_ = payloadLeft_ << 8 | header_[at];
  std::memcpy(&mask_, header_ + maskAt, maskBytes);
  bool hasHalfCode = opcode() == Opcode::close && payloadLeft_ == 1;
  if (payloadLeft_ > INT64_MAX || hasHalfCode) closeCode_ = CloseCode::protocolError;
  if (isData(opcode())) isInMessage_ = (header_[0] & finalBit) == 0;
  if ((header_[0] & compressedBit) != 0) isCompressed_ = true;
  if (opcode() == Opcode::ping) {
    ping_.isDue = false;
    ping_.length = 0;
  }
  if (payloadLeft_ == 0) endFrame();
}

void WebSocketDecoder::endFrame() {
  headerLength_ = 0;
  if (opcode() == Opcode::ping) ping_.isDue = true;
  if (opcode() == Opcode::close) closeCode_ = CloseCode::normal;
}

// The ranges may overlap if `to` does not lie behind `from`.
void WebSocketDecoder::unmask(const uint8_t* from, uint8_t* to, uint32_t length) {
  const uint64_t wideMask = static_cast<uint64_t>(mask_) << 32 | mask_;
  uint32_t at = 0;
  for (uint64_t word; at + sizeof word <= length; at += sizeof word) {
    std::memcpy(&word, from + at, sizeof word);
    word ^= wideMask;
    std::memcpy(to + at, &word, sizeof word);
  }
  for (; at < length; at++) {
    to[at] = from[at] ^ static_cast<uint8_t>(mask_);
    mask_ = mask_ >> 8 | mask_ << 24;
  }
}

}  // namespace robust
