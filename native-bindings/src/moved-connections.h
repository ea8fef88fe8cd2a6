// Connections on their way from one reactor to another. A JS message carries only the token.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "stream.h"

namespace robust {

struct MovedConnection {
  std::unique_ptr<Stream> stream;  // Null if the token was taken before.
  std::vector<uint8_t> input;      // All that was read from the stream.
};

// Takes over the descriptor. The token is above 0, and is never given out again.
uint64_t parkConnection(const void* sender, MovedConnection connection);
// Any thread may call it, and only the first call gets the connection.
MovedConnection takeConnection(uint64_t token);
// Closes the connection, unless it was taken.
void closeParkedConnection(uint64_t token);
// Closes the sender's connections that nobody has taken.
void closeParkedConnections(const void* sender);

}  // namespace robust
