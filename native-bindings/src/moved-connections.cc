#include "moved-connections.h"

#include <unistd.h>

#include <map>
#include <mutex>

namespace robust {

namespace {

struct Parked {
  const void* sender;
  MovedConnection connection;
};

// Shared by the threads of the process, because the connections belong to none of them meanwhile.
std::mutex lock;
std::map<uint64_t, Parked> parked;
uint64_t lastToken = 0;

}  // namespace

uint64_t parkConnection(const void* sender, MovedConnection connection) {
  std::lock_guard<std::mutex> guard(lock);
  parked.emplace(++lastToken, Parked{sender, std::move(connection)});
  return lastToken;
}

MovedConnection takeConnection(uint64_t token) {
  std::lock_guard<std::mutex> guard(lock);
  auto node = parked.extract(token);
  return node.empty() ? MovedConnection{} : std::move(node.mapped().connection);
}

void closeParkedConnection(uint64_t token) {
  MovedConnection moved = takeConnection(token);
  if (moved.stream != nullptr) ::close(moved.stream->fd());
}

void closeParkedConnections(const void* sender) {
  std::lock_guard<std::mutex> guard(lock);
  std::erase_if(parked, [sender](const auto& entry) {
    if (entry.second.sender != sender) return false;
    ::close(entry.second.connection.stream->fd());
    return true;
  });
}

}  // namespace robust
