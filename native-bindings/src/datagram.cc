#include "datagram.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>

#include "arguments.h"

namespace robust {

namespace {

// Never blocks: a receiver whose queue is full gives -EAGAIN.
int sendTo(const char* name, size_t nameLength, const uint8_t* bytes, size_t length) {
  sockaddr_un address{};
  if (nameLength == 0) return -EINVAL;
  if (nameLength >= sizeof address.sun_path) return -ENAMETOOLONG;
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, name, nameLength);
  if (name[0] == '@') address.sun_path[0] = '\0';
  int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return -errno;
  socklen_t addressLength = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + nameLength);
  int result = ::sendto(fd, bytes, length, MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address), addressLength) < 0 ? -errno : 0;
  ::close(fd);
  return result;
}

}  // namespace

napi_value sendDatagram(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  size_t nameLength = 0;
  size_t length = 0;
  const char* name = arguments.array<const char>(0, napi_uint8_array, nameLength);
  const uint8_t* bytes = arguments.array<const uint8_t>(1, napi_uint8_array, length);
  return arguments.isGood() ? toNumber(env, sendTo(name, nameLength, bytes, length)) : nullptr;
}

}  // namespace robust
