#include "send-progress.h"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cstddef>

#include "arguments.h"

namespace robust {

napi_value socketProgressOf(napi_env env, int fd) {
  tcp_info info{};
  socklen_t length = sizeof info;
  int queued = 0;
  if (fd < 0 || getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length) != 0 || ioctl(fd, SIOCOUTQ, &queued) != 0) return nullptr;
  if (length < offsetof(tcp_info, tcpi_bytes_acked) + sizeof info.tcpi_bytes_acked) return nullptr;
  napi_value pair = nullptr;
  napi_create_array_with_length(env, 2, &pair);
  napi_set_element(env, pair, 0, toNumber(env, queued));
  napi_set_element(env, pair, 1, toNumber(env, static_cast<double>(info.tcpi_bytes_acked)));
  return pair;
}

}  // namespace robust
