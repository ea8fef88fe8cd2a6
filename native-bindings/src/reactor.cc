#include "reactor.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "moved-connections.h"

namespace robust {

namespace {


uint64_t nowNs() {
  timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return static_cast<uint64_t>(time.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(time.tv_nsec);
}

uint32_t epollEvents(uint8_t wanted) {
  return ((wanted & watchRead) != 0 ? EPOLLIN | EPOLLRDHUP : 0u) | ((wanted & watchWrite) != 0 ? EPOLLOUT : 0u) | ((wanted & watchEnd) != 0 ? EPOLLRDHUP : 0u);
}

bool socketAddress(const char* address, bool isV6, uint16_t port, sockaddr_storage& storage, socklen_t& length) {
  std::memset(&storage, 0, sizeof storage);
  if (isV6) {
    sockaddr_in6* v6 = reinterpret_cast<sockaddr_in6*>(&storage);
    v6->sin6_family = AF_INET6;
    v6->sin6_port = htons(port);
    length = sizeof *v6;
    return inet_pton(AF_INET6, address, &v6->sin6_addr) == 1;
  }
  sockaddr_in* v4 = reinterpret_cast<sockaddr_in*>(&storage);
  v4->sin_family = AF_INET;
  v4->sin_port = htons(port);
  length = sizeof *v4;
  return inet_pton(AF_INET, address, &v4->sin_addr) == 1;
}

}  // namespace

Reactor::Reactor(const ReactorMemory& memory, ReactorHost& host, uv_loop_s* loop, uint64_t topicSeed)
    : memory_(memory),
      host_(host),
      handles_(loop),
      startedNs_(nowNs()),
      connections_(memory.connectionsMax),
      topics_(memory.topicsMax, memory.generations, topicSeed),
      traffic_(memory.traffic),
      cutter_(memory.arena, topics_, memory.counters, traffic_),
      output_(memory.counters, traffic_),
      batch_{memory.rows, memory.rowsMax} {
  spaces_.push_back(Space{memory.arena, memory.arenaBytes});
  spaces_.push_back(Space{memory.scratch, memory.scratchBytes});
}

Reactor::~Reactor() {
  hugeFrame_.release();
  if (epoll_ >= 0) ::close(epoll_);
}

int Reactor::open() {
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  if (epoll_ < 0) return errno;
  poll_ = handles_.addPoll(epoll_, this);
  idle_ = handles_.addIdle(this);
  timer_ = handles_.addTimer(this);
  joinTimer_ = handles_.addTimer(this);
  return poll_ == nullptr || idle_ == nullptr || timer_ == nullptr || joinTimer_ == nullptr ? EINVAL : 0;
}

int Reactor::start() {
  isStarted_ = true;
  int status = uv_poll_start(poll_, uvReadable, [](uv_handle_s* handle, int, int) { static_cast<Reactor*>(LoopHandles::ownerOf(handle))->turn(); });
  if (!later_.empty() || !events_.empty()) scheduleSoon();
  return status == 0 ? 0 : EINVAL;
}

// A shard that dies must not leak descriptors: they belong to the process, not to its thread.
void Reactor::close(std::function<void()> onReleased) {
  if (isClosed_) return;
  isClosed_ = true;
  for (uint32_t id = 0; id < connections_.size(); id++) {
    Connection& connection = *connections_.find(id);
    if (connection.fd >= 0) ::close(connection.fd);
    connection.fd = -1;
    connection.stream.reset();
    connection.phase = Phase::free;
    connection.carry.release();
    output_.releasePending(connection);
  }
  closeParkedConnections(this);
  if (poll_ != nullptr) uv_poll_stop(poll_);
  ::close(epoll_);
  epoll_ = -1;
  handles_.close(std::move(onReleased));
}

int32_t Reactor::tick() const { return static_cast<int32_t>((nowNs() - startedNs_) / 100'000'000); }

// Null if the table is full. The number may have been another's: what is counted by it begins anew.
Connection* Reactor::take(const ConnectionOptions& options) {
  Connection* connection = connections_.take(options);
  if (connection == nullptr) return nullptr;
  memory_.activity[connection->id] = tick();
  std::fill_n(traffic_.of(*connection), static_cast<size_t>(TRAFFIC_CELLS), 0.0);
  return connection;
}

int64_t Reactor::adopt(int fd, const ConnectionOptions& options) {
  Connection* connection = take(options);
  if (connection == nullptr) {
    ::close(fd);
    return -1;
  }
  int flags = fcntl(fd, F_GETFL);
  if (flags >= 0 && (flags & O_NONBLOCK) == 0) fcntl(fd, F_SETFL, flags | O_NONBLOCK);
  int one = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  connection->fd = fd;
  epoll_event event{};
  event.events = epollEvents(watchRead);
  event.data.u32 = connection->id;
  connection->armed = watchRead;
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) != 0) closeNow(*connection, CLOSE_ERROR, errno);
  return connection->id;
}

int64_t Reactor::adoptStream(std::unique_ptr<Stream> stream, const uint8_t* early, uint32_t length, const ConnectionOptions& options) {
  if (connections_.isFull()) stream->finish(CloseCode::tryAgainLater);
  int64_t id = adopt(stream->fd(), options);
  if (id < 0) return id;
  Connection& connection = *connections_.find(static_cast<uint32_t>(id));
  if (!connection.isLive()) return id;
  if (!stream->isPlain()) connection.stream = std::move(stream);
  if (connection.hasOutput()) watch(connection, watchRead | watchWrite);
  if (length > 0) {
    connection.carry.append(early, length);
    countReceived(connection, length, tick());
    connection.isHeld = true;
  }
  if (connection.holdsInput()) markReady(connection);
  return id;
}

uint64_t Reactor::detach(Connection& connection, const uint8_t* frame, uint32_t length) {
  bool isSound = connection.fd >= 0 && !connection.isHungUp && !connection.isFaulted && !connection.isPeerDone;
  if (!connection.awaitsAdmission() || !isSound || connection.pending.length > 0 || connection.firstSegment != noSegment) return 0;
  MovedConnection moved{std::move(connection.stream), std::vector<uint8_t>(frame, frame + length)};
  if (moved.stream == nullptr) moved.stream = std::make_unique<Stream>(connection.fd);
  if (connection.carry.length > 0) moved.input.insert(moved.input.end(), connection.carry.front(), connection.carry.front() + connection.carry.length);
  unwatch(connection);
  connection.fd = -1;
  memory_.counters[COUNTER_FRAMES_IN] -= 1;
  closeNow(connection, CLOSE_BY_US, 0);
  return parkConnection(this, std::move(moved));
}

int64_t Reactor::attach(uint64_t token, const ConnectionOptions& options) {
  MovedConnection moved = takeConnection(token);
  if (moved.stream == nullptr) return -1;
  double bytesIn = memory_.counters[COUNTER_BYTES_IN];
  int64_t id = adoptStream(std::move(moved.stream), moved.input.data(), static_cast<uint32_t>(moved.input.size()), options);
  memory_.counters[COUNTER_BYTES_IN] = bytesIn;  // The sender has counted them.
  return id;
}

int64_t Reactor::connect(const char* address, bool isV6, uint16_t port, const char* localAddress, const ConnectionOptions& options) {
  ConnectionOptions speaksFirst = options;
  speaksFirst.gated = false;
  Connection* connection = take(speaksFirst);
  if (connection == nullptr) return -1;
  connection->phase = Phase::connecting;
  sockaddr_storage to;
  sockaddr_storage from;
  socklen_t toLength = 0;
  socklen_t fromLength = 0;
  int error = 0;
  int one = 1;
  int fd = ::socket(isV6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    error = errno;
  } else if (!socketAddress(address, isV6, port, to, toLength) || (localAddress[0] != 0 && !socketAddress(localAddress, isV6, 0, from, fromLength))) {
    error = EINVAL;
  } else {
    connection->fd = fd;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    // Leaves the choice of the port to connect(), which knows the peer: more than 64k connections per address.
    if (fromLength > 0) setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof one);
    epoll_event event{};
    event.events = EPOLLOUT;
    event.data.u32 = connection->id;
    connection->armed = watchWrite;
    if (fromLength > 0 && ::bind(fd, reinterpret_cast<sockaddr*>(&from), fromLength) != 0) {
      error = errno;
    } else if (::connect(fd, reinterpret_cast<sockaddr*>(&to), toLength) != 0 && errno != EINPROGRESS) {
      error = errno;
    } else if (epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) != 0) {
      error = errno;
    }
  }
  if (error != 0) {
    emit(EVENT_CONNECTED, *connection, 0, error, 0);
    closeNow(*connection, CLOSE_ERROR, error);
  }
  return connection->id;
}

void Reactor::finishConnect(Connection& connection) {
  int error = 0;
  socklen_t length = sizeof error;
  if (getsockopt(connection.fd, SOL_SOCKET, SO_ERROR, &error, &length) != 0) error = errno;
  emit(EVENT_CONNECTED, connection, 0, error, 0);
  if (error != 0) {
    closeNow(connection, CLOSE_ERROR, error);
    return;
  }
  connection.phase = Phase::open;
  memory_.activity[connection.id] = tick_;
  output_.flushPending(connection);
  finishConnection(connection);
}

void Reactor::admit(Connection& connection, uint8_t version, uint32_t frameBytesMax) {
  if (!connection.isLive()) return;
  connection.version = version;
  connection.frameBytesMax = frameBytesMax;
  connection.isGated = false;
  if (connection.holdsInput()) markReady(connection);
  output_.markDirty(connection);
}

void Reactor::setPaused(Connection& connection, bool paused) {
  if (!connection.isLive() || connection.isPaused == paused) return;
  connection.isPaused = paused;
  if (!paused && connection.holdsInput()) markReady(connection);
  output_.markDirty(connection);
}

void Reactor::beginClose(Connection& connection, uint32_t lingerMs) {
  if (!connection.isLive()) return;
  bool isConnecting = connection.phase == Phase::connecting;
  connection.phase = Phase::closing;
  connection.lingerMs = isConnecting ? 0 : lingerMs;
  connection.carry.release();
  releaseInput(connection);
  connection.isHeld = false;
  output_.markDirty(connection);
}

// What epoll shall report. Called at the end of a turn, so a pause that ends in the same turn costs nothing.
void Reactor::watch(Connection& connection, uint8_t wanted) {
  if (connection.armed == wanted) return;
  epoll_event event{};
  event.events = epollEvents(wanted);
  event.data.u32 = connection.id;
  epoll_ctl(epoll_, connection.armed == watchNothing ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, connection.fd, &event);
  connection.armed = wanted;
}

// epoll reports a hang-up whatever it is asked for: a connection that cannot be served now would spin the loop.
void Reactor::unwatch(Connection& connection) {
  if (connection.armed == watchNothing) return;
  epoll_event event{};
  epoll_ctl(epoll_, EPOLL_CTL_DEL, connection.fd, &event);
  connection.armed = watchNothing;
}

// End of the turn for a connection with output or a changed state.
void Reactor::finishConnection(Connection& connection) {
  connection.isDirty = false;
  if (connection.phase == Phase::closed || connection.phase == Phase::free) {
    output_.dropSegments(connection);
    return;
  }
  if (connection.stream != nullptr && connection.stream->isCompressed()) {
    flushCompressed(connection);
  } else {
    output_.flush(connection);
  }
  if (connection.isOverBudget) {
    closeNow(connection, CLOSE_BUDGET, 0);
    return;
  }
  if (connection.waiting > 0) enforceOutputBudget();
  if (connection.phase == Phase::closed) return;
  updateMarks(connection);
  if (connection.isVirtual) {
    if (connection.pending.length > 0 || connection.phase == Phase::closing) link(connection);
    return;
  }
  if (connection.phase == Phase::closing) {
    advanceClosing(connection);
    return;
  }
  if (connection.isHungUp && connection.isPaused && connection.isHeld) {
    unwatch(connection);
    return;
  }
  uint8_t wantsWrite = (connection.hasOutput() && !connection.isOutputDead && !connection.isJoining) || connection.phase == Phase::connecting ? watchWrite : 0;
  uint8_t wantsEnd = connection.awaitsAdmission() && !connection.isPeerDone ? watchEnd : 0;
  watch(connection, (connection.takesInput() && !connection.waitsForGrant() ? watchRead : 0) | wantsWrite | wantsEnd);
}

void Reactor::updateMarks(Connection& connection) {
  if (!connection.isCongested) {
    if (markedBytes(connection) <= connection.highMarkBytes && !isAboveSharedMark(connection)) return;
    connection.isCongested = true;
    emit(EVENT_CONGESTED, connection, static_cast<int32_t>(connection.waiting), 0, 0);
  } else if ((markedBytes(connection) < connection.lowMarkBytes && !isAboveSharedMark(connection)) || connection.waiting == 0) {
    connection.isCongested = false;
    emit(EVENT_RELIEVED, connection, static_cast<int32_t>(connection.waiting), 0, 0);
  }
}

/*
  closing:  flush --> shutdown(SHUT_WR) --> discard input until the peer closes --> close
  Closing with unread input would send a reset, which destroys the last bytes on their way to the peer.
*/
void Reactor::advanceClosing(Connection& connection) {
  if (connection.lingerMs == 0 || connection.isOutputDead) {
    closeNow(connection, CLOSE_BY_US, 0);
    return;
  }
  if (connection.stream != nullptr && connection.pending.length == 0) connection.stream->finish();
  if (!connection.hasOutput()) {
    if (connection.isAtEnd) {
      closeNow(connection, CLOSE_BY_US, 0);
      return;
    }
    if (!connection.isShutDown) {
      connection.isShutDown = true;
      ::shutdown(connection.fd, SHUT_WR);
    }
  }
  if (connection.lingerUntilMs == 0) startLinger(connection);
  watch(connection, (connection.isAtEnd ? 0 : watchRead) | (connection.hasOutput() ? watchWrite : 0));
}

void Reactor::startLinger(Connection& connection) {
  connection.lingerUntilMs = nowNs() / 1'000'000 + connection.lingerMs;
  lingering_.push_back(connection.id);
  if (connection.lingerUntilMs < lingerDueMs_) onLingerTimer();  // A scan for each connection would be quadratic when thousands close.
}

// Closes those whose time is over and sets the timer for the next.
void Reactor::onLingerTimer() {
  uint64_t nowMs = nowNs() / 1'000'000;
  uint64_t next = UINT64_MAX;
  size_t kept = 0;
  for (size_t at = 0; at < lingering_.size(); at++) {
    Connection& connection = *connections_.find(lingering_[at]);
    if (connection.phase != Phase::closing || connection.lingerUntilMs == 0) continue;
    if (connection.lingerUntilMs <= nowMs) {
      closeNow(connection, CLOSE_BY_US, 0);
      continue;
    }
    if (connection.lingerUntilMs < next) next = connection.lingerUntilMs;
    lingering_[kept++] = lingering_[at];
  }
  lingering_.resize(kept);
  lingerDueMs_ = next;
  if (kept == 0) {
    uv_timer_stop(timer_);
    return;
  }
  uv_timer_start(timer_, [](uv_handle_s* handle) { static_cast<Reactor*>(LoopHandles::ownerOf(handle))->onLingerTimer(); }, next - nowMs, 0);
}

void Reactor::closeNow(Connection& connection, int32_t reason, int32_t error) {
  if (connection.phase == Phase::closed || connection.phase == Phase::free) return;
  connection.phase = Phase::closed;
  // A stream whose output is cut short must not look as if it had ended in order.
  if (connection.stream != nullptr && !connection.hasOutput() && !connection.isHungUp && reason != CLOSE_BUDGET) connection.stream->finish();
  connection.stream.reset();
  if (connection.fd >= 0) ::close(connection.fd);
  connection.fd = -1;
  connection.armed = 0;
  connection.carry.release();
  releaseInput(connection);
  connection.isHeld = false;
  output_.discard(connection);
  if (connection.isVirtual && !connection.isAtEnd) notices_.push_back(Notice{VIRTUAL_CLOSE, connection.id, static_cast<uint32_t>(reason)});
  emit(EVENT_CLOSED, connection, 0, reason, error);
}

void Reactor::maintain() {
  output_.onTick();
  if (output_.tick() % OUTPUT_SCAN_TICKS == 0) scanProgress();
  closeStalled();
  if (!isInTurn_ && arenaTouched_ > arenaKeptBytes && tick() - arenaTouchedTick_ >= arenaIdleTicks) {
    discardPages(memory_.arena + arenaKeptBytes, arenaTouched_ - arenaKeptBytes);
    arenaTouched_ = 0;
  }
}

void Reactor::flushAll() {
  std::vector<Connection*>& dirty = output_.dirty();
  if (!dirty.empty()) output_.setNow(static_cast<uint32_t>((nowNs() - startedNs_) / 1'000'000));
  // A few publishers that feed many subscribers get their acknowledgements first. Their next messages then arrive during the other writes.
  auto hasNoMessages = [](const Connection* connection) { return connection->queuedMessages == 0; };
  if (2 * std::ranges::count_if(dirty, hasNoMessages) < std::ssize(dirty)) std::ranges::partition(dirty, hasNoMessages);
  for (size_t at = 0; at < dirty.size(); at++) finishConnection(*dirty[at]);
  dirty.clear();
  output_.resetSegments();
}

void Reactor::finishCommands() {
  flushAll();
  output_.resetTurn();
  deliverVirtual();
}

}  // namespace robust
