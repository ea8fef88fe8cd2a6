// WebSocket frames (RFC 6455, section 5) as a stream of bytes. MQTT packets need not be aligned with frames [MQTT-6.0.0-2], so no
// message is ever assembled here: payload is passed on as it arrives, and a message may have any length.
#pragma once

#include <cstdint>

namespace robust {

enum class Opcode : uint8_t { continuation = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };
enum class CloseCode : uint16_t {
  none = 0,
  normal = 1000,
  protocolError = 1002,
  unsupportedData = 1003,
  invalidData = 1007,
  messageTooBig = 1009,
  internalError = 1011,
  tryAgainLater = 1013,
};

constexpr uint32_t frameHeaderBytesMax = 14;
constexpr uint32_t controlPayloadBytesMax = 125;
// RSV1 in the first byte of a message (RFC 7692, section 6).
constexpr uint8_t compressedBit = 0x40;

// Writes the header of a final, unmasked frame, and returns its length.
uint32_t writeFrameHeader(uint8_t* to, Opcode opcode, uint32_t payloadBytes);

class WebSocketDecoder {
 public:
  struct Ping {
    bool isDue = false;
    uint8_t length = 0;
    uint8_t payload[controlPayloadBytesMax];
  };

  explicit WebSocketDecoder(bool takesCompressed) : takesCompressed_(takesCompressed) {}

  // Replaces the bytes with the payload of their data frames, and returns its length. Input after the end is ignored.
  uint32_t decode(uint8_t* bytes, uint32_t length);
  // `normal` after the client's close frame, another code after its mistake, and `none` while the stream goes on.
  CloseCode closeCode() const { return closeCode_; }
  // The latest ping. Earlier ones that are still unanswered need no pong (section 5.5.3).
  Ping& ping() { return ping_; }

  // The rest serves a caller that inflates, and therefore decodes one part of a frame at a time.
  // Returns how many of the next `available` bytes belong to one part.
  uint32_t lengthOfPart(uint32_t available) const;
  // Whether the current message is compressed.
  bool isCompressed() const { return isCompressed_; }
  // Returns true once, after the last byte of a compressed message.
  bool takeEndOfCompressedMessage();
  void fail(CloseCode code) { closeCode_ = code; }

 private:
  Opcode opcode() const { return static_cast<Opcode>(header_[0] & 0x0f); }
  uint32_t headerBytes() const;
  CloseCode checkFirstBytes() const;
  void takeHeaderByte(uint8_t byte);
  void beginPayload();
  void endFrame();
  void unmask(const uint8_t* from, uint8_t* to, uint32_t length);

  uint64_t payloadLeft_ = 0;
  uint32_t mask_ = 0;  // Rotated so that its first byte in memory belongs to the next byte of payload.
  CloseCode closeCode_ = CloseCode::none;
  bool isInMessage_ = false;  // A fragmented message has begun.
  bool takesCompressed_;
  bool isCompressed_ = false;
  uint8_t headerLength_ = 0;
  uint8_t header_[frameHeaderBytesMax] = {};
  Ping ping_;
};

}  // namespace robust
