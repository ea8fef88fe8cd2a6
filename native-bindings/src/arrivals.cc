#include "arrivals.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>

namespace robust {

int Arrivals::open() {
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  int error = epoll_ < 0 ? errno : thread_.open();
  if (error != 0) return error;
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.fd = thread_.signal();
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, thread_.signal(), &event) != 0) return errno;
  poll_ = handles_.addPoll(epoll_, this);
  auto onReadable = [](uv_handle_s* handle, int, int) { static_cast<Arrivals*>(LoopHandles::ownerOf(handle))->poll(); };
  return poll_ != nullptr && uv_poll_start(poll_, uvReadable, onReadable) == 0 ? 0 : EINVAL;
}

void Arrivals::close(std::function<void()> onReleased) {
  thread_.close();
  for (const auto& entry : entries_) ::close(entry.first);
  entries_.clear();
  if (poll_ != nullptr) uv_poll_stop(poll_);
  if (epoll_ >= 0) ::close(epoll_);
  handles_.close(std::move(onReleased));
}

bool Arrivals::add(int fd) {
  int one = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  return entries_.emplace(fd, Entry{std::make_unique<Stream>(fd)}).second;
}

Stream* Arrivals::find(int fd) {
  auto found = entries_.find(fd);
  return found == entries_.end() || found->second.isInHandshake ? nullptr : found->second.stream.get();
}

bool Arrivals::watch(Stream& stream) {
  Entry& entry = entries_[stream.fd()];
  if (stream.flush() != 0) return false;
  epoll_event event{};
  event.events = EPOLLIN | EPOLLONESHOT | (stream.hasUnsent() ? EPOLLOUT : 0u);
  event.data.fd = stream.fd();
  if (epoll_ctl(epoll_, entry.isRegistered ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, stream.fd(), &event) != 0) return false;
  entry.isRegistered = true;
  return true;
}

bool Arrivals::startTls(Stream& stream, std::shared_ptr<const TlsContext> context) {
  Entry& entry = entries_[stream.fd()];
  stream.startTls(std::move(context));
  entry.isInHandshake = thread_.start(stream);
  return entry.isInHandshake;
}

bool Arrivals::startDeflate(Stream& stream, const DeflateOptions& options, uint64_t memoryBytesMax) {
  stream.startDeflate(WebSocketDeflate::open(options, deflateMemory_, memoryBytesMax));
  return stream.isCompressed();
}

void Arrivals::interrupt(int fd) {
  if (entries_.count(fd) > 0) ::shutdown(fd, SHUT_RDWR);
}

std::unique_ptr<Stream> Arrivals::take(Stream& stream) {
  auto node = entries_.extract(stream.fd());
  if (node.mapped().isRegistered) epoll_ctl(epoll_, EPOLL_CTL_DEL, stream.fd(), nullptr);
  return std::move(node.mapped().stream);
}

// Reports of handshakes get half of each batch, so that they do not wait behind thousands of new sockets.
void Arrivals::poll() {
  uint32_t count = thread_.takeReports(ready_, batchMax / 2);
  for (uint32_t at = 0; at < count; at++) {
    if (ready_[at] >= 0) entries_[ready_[at]].isInHandshake = false;
  }
  epoll_event events[batchMax];
  int polled = epoll_wait(epoll_, events, static_cast<int>(batchMax - count), 0);
  for (int at = 0; at < polled; at++) {
    if (events[at].data.fd != thread_.signal()) ready_[count++] = events[at].data.fd;
  }
  if (count > 0) onReady_(count);
}

}  // namespace robust
