// Braid, Apache-2.0.
//
// Opening sockets: to listen, and to somebody else.
#include "runtime/uv/uv_network.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "runtime/coarse_clock.hpp"
#include "runtime/post_ahead.hpp"
#include "runtime/uv/uv_connection.hpp"
#include "runtime/uv/uv_listener.hpp"
#include "runtime/uv/uv_loop.hpp"

namespace braid {
namespace {

constexpr int kBacklog = 4096;  ///< the system may allow fewer
/// Connections whose peers have gone that end in one turn. Ten thousand may go at once, with a network or a machine,
/// and the end of each takes some microseconds that others of the loop would wait for.
constexpr std::size_t kEndsPerTurn = 100;
constexpr std::size_t kModestBytes = 2048;

bool parse_address(const std::string& text, std::uint16_t port, sockaddr_storage& to) {
  to = {};
  auto& v4 = reinterpret_cast<sockaddr_in&>(to);
  if (inet_pton(AF_INET, text.c_str(), &v4.sin_addr) == 1) {
    v4.sin_family = AF_INET;
    v4.sin_port = htons(port);
    return true;
  }
  to = {};
  auto& v6 = reinterpret_cast<sockaddr_in6&>(to);
  if (inet_pton(AF_INET6, text.c_str(), &v6.sin6_addr) == 1) {
    v6.sin6_family = AF_INET6;
    v6.sin6_port = htons(port);
    return true;
  }
  return false;
}

socklen_t address_size(const sockaddr_storage& address) {
  return address.ss_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
}

std::string listen_problem(const std::string& address, int error) {
  switch (error) {
    case EADDRINUSE:
      return "address " + address + " is in use";
    case EADDRNOTAVAIL:
      return "address " + address + " does not belong to this machine";
    case EACCES:
      return "address " + address + " needs privileges: this user may not listen at that port";
    default:
      return "cannot listen at address " + address + ": " + std::strerror(error);
  }
}

/// A socket that a killed process has left: nobody answers at it. Any other file stays, and makes `bind` fail.
void remove_dead_socket(const sockaddr_un& address) {
  struct stat file {};
  if (::lstat(address.sun_path, &file) != 0 || !S_ISSOCK(file.st_mode)) return;
  const int probe = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (probe < 0) return;
  if (::connect(probe, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 && errno == ECONNREFUSED)
    ::unlink(address.sun_path);
  ::close(probe);
}

/// One connect: addresses of a name are tried one after the other, and each has the whole time. The resolver has its
/// own: a look-up that was given up would go on all the same, and the next one would take as long.
struct Attempt : std::enable_shared_from_this<Attempt> {
  UvLoop& loop;
  std::string target;
  std::uint16_t port;
  std::int64_t timeout_ms;
  Network::Connected connected;
  TimerId timeout{};
  std::vector<sockaddr_storage> addresses;
  std::size_t next = 0;
  UvConnection* connection = nullptr;
  std::string problem;
  bool is_stale = false;

  Attempt(UvLoop& at, std::string to, std::uint16_t to_port, std::int64_t each_ms, Network::Connected then)
      : loop(at), target(std::move(to)), port(to_port), timeout_ms(each_ms), connected(std::move(then)) {}

  void finish(Result<std::unique_ptr<Stream>, std::string> result) {
    const auto call = std::exchange(connected, nullptr);
    loop.call([&] { call(std::move(result)); }, "connect");
  }
  /// A refusal where the name once led must not read as one where it leads.
  void fail() {
    finish(Unexpected{"cannot connect to " + target + ": " + problem +
                      (is_stale ? " at its last known address, and no name server answers" : "")});
  }
  /// A refusal is taken for proof that nobody runs there, so it is told only if all addresses refuse.
  void note_problem(int error) {
    if (next == 1 || error != UV_ECONNREFUSED) problem = uv_strerror(error);
  }

  void try_next() {
    if (next == addresses.size()) return fail();
    const sockaddr_storage address = addresses[next++];
    struct Request {
      uv_connect_t uv{};
      std::shared_ptr<Attempt> attempt;
      UvConnection* connection;
    };
    auto request = std::make_unique<Request>();
    connection = new UvConnection(loop);
    request->uv.data = request.get();
    request->attempt = shared_from_this();
    request->connection = connection;
    const int error = uv_tcp_connect(&request->uv, connection->tcp(), reinterpret_cast<const sockaddr*>(&address),
                                     [](uv_connect_t* uv, int status) {
                                       const std::unique_ptr<Request> done(static_cast<Request*>(uv->data));
                                       done->attempt->answered(done->connection, status);
                                     });
    if (error == 0) {
      request.release();
      timeout = loop.after(timeout_ms, [self = shared_from_this()] { self->give_up(); });
      return;
    }
    note_problem(error);
    std::exchange(connection, nullptr)->discard();
    try_next();
  }
  void answered(UvConnection* which, int status) {
    if (loop.stopped() || which != connection) return;  // given up meanwhile
    connection = nullptr;
    loop.cancel(timeout);
    if (status == 0) return finish(which->open());
    note_problem(status);
    which->discard();
    try_next();
  }
  void give_up() {
    std::exchange(connection, nullptr)->discard();
    problem = "no answer in time";
    try_next();
  }
  void resolved(const Resolver::Answer& answer) {
    addresses = answer.addresses;
    problem = answer.problem;
    is_stale = answer.is_stale;
    for (sockaddr_storage& address : addresses)
      if (address.ss_family == AF_INET6)
        reinterpret_cast<sockaddr_in6&>(address).sin6_port = htons(port);
      else
        reinterpret_cast<sockaddr_in&>(address).sin_port = htons(port);
    try_next();
  }
};

}  // namespace

Address socket_address(const sockaddr* address) {
  char text[INET6_ADDRSTRLEN] = "";
  if (address->sa_family == AF_INET) {
    const auto* v4 = reinterpret_cast<const sockaddr_in*>(address);
    inet_ntop(AF_INET, &v4->sin_addr, text, sizeof text);
    return {text, ntohs(v4->sin_port)};
  }
  if (address->sa_family == AF_INET6) {
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(address);
    if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
      inet_ntop(AF_INET, reinterpret_cast<const char*>(&v6->sin6_addr) + 12, text, sizeof text);
    else
      inet_ntop(AF_INET6, &v6->sin6_addr, text, sizeof text);
    return {text, ntohs(v6->sin6_port)};
  }
  if (address->sa_family == AF_UNIX) return {"127.0.0.1", 0};
  return {};
}

UvNetwork::UvNetwork(UvLoop& loop, std::shared_ptr<ListenTable> listening)
    : loop_(loop), listening_(std::move(listening)), resolver_(loop) {}

Result<std::unique_ptr<Listener>, std::string> UvNetwork::listen(const std::string& bind, std::uint16_t port,
                                                                 Accepted accepted) {
  const std::string host = bind == "localhost" ? "127.0.0.1" : bind;
  const std::string wanted = Address{host, port}.text();
  sockaddr_storage address{};
  if (!parse_address(host, port, address)) return Unexpected{"'" + bind + "' is not an IP address to listen at"};

  const int socket = ::socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket < 0) return Unexpected{listen_problem(wanted, errno)};
  const auto failed = [&](int error) {
    ::close(socket);
    return Unexpected{listen_problem(wanted, error)};
  };
  const int on = 1;
  ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);

  const std::lock_guard lock(listening_->mutex());
  const bool joins = port != 0 && listening_->has(wanted);
  const auto share = [&] { return ::setsockopt(socket, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on); };
  if (joins && share() != 0) return failed(errno);
  if (::bind(socket, reinterpret_cast<const sockaddr*>(&address), address_size(address)) != 0) return failed(errno);
  if (!joins && share() != 0) return failed(errno);
  if (::listen(socket, kBacklog) != 0) return failed(errno);

  socklen_t length = sizeof address;
  if (::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &length) != 0) return failed(errno);
  Address bound{host, socket_address(reinterpret_cast<const sockaddr*>(&address)).port};
  listening_->add(bound.text());
  return std::unique_ptr<Listener>(
      std::make_unique<UvListener>(loop_, socket, std::move(bound), std::move(accepted), listening_));
}

Result<std::unique_ptr<Listener>, std::string> UvNetwork::listen_at_path(const std::string& path, unsigned mode,
                                                                         Accepted accepted) {
  const auto problem = [&](int error) { return Unexpected{"cannot listen at " + path + ": " + std::strerror(error)}; };
  sockaddr_un address{AF_UNIX, {}};
  if (path.size() >= sizeof address.sun_path) return problem(ENAMETOOLONG);
  path.copy(address.sun_path, path.size());
  remove_dead_socket(address);
  const int socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket < 0) return problem(errno);
  if (::bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::chmod(path.c_str(), mode) != 0 || ::listen(socket, kBacklog) != 0) {
    const int error = errno;
    ::close(socket);
    return problem(error);
  }
  return std::unique_ptr<Listener>(
      std::make_unique<UvListener>(loop_, socket, Address{path}, std::move(accepted), listening_));
}

Result<std::array<std::unique_ptr<Stream>, 2>, std::string> UvNetwork::open_pair() {
  int sockets[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, sockets) != 0)
    return Unexpected{std::string(std::strerror(errno))};
  std::array ends{UvConnection::adopt(loop_, sockets[0]), UvConnection::adopt(loop_, sockets[1])};
  if (!ends[0] || !ends[1]) return Unexpected{std::string("the loop takes no more sockets")};
  return ends;
}

void UvNetwork::connect(const std::string& host, std::uint16_t port, std::int64_t timeout_ms, Connected connected) {
  auto attempt = std::make_shared<Attempt>(loop_, Address{host, port}.text(), port, timeout_ms, std::move(connected));
  sockaddr_storage address{};
  if (parse_address(host, port, address)) {
    attempt->addresses.push_back(address);
    loop_.post([attempt] { attempt->try_next(); });
    return;
  }
  resolver_.resolve(host, [attempt](const Resolver::Answer& answer) { attempt->resolved(answer); });
}

void UvNetwork::read_until(std::int64_t ms) {
  read_until_ms_ = ms;
  if ((held_.empty() && held_others_.empty()) || loop_.now_ms() >= ms) return;
  for (UvConnection* const each : std::exchange(held_, {})) each->read_on();
  for (auto& work : std::exchange(held_others_, {})) loop_.post(std::move(work));
}

/// Not by the time of the turn: the loop may have stood still since that began.
bool UvNetwork::holds_back() const {
  return read_until_ms_ != INT64_MAX && coarse_now_us() / 1000 >= read_until_ms_;
}

bool UvNetwork::has_had_its_share() const {
  return offered_us_ >= UvLoop::kShareOfTurnUs;
}

void UvNetwork::offer(UvConnection& connection) {
  if (connection.has_priority_) return connection.handler_->on_read(connection.received_);
  if (has_had_its_share()) return put_off(connection, Due::offer);
  const std::int64_t began_us = coarse_now_us();
  offer_unless_held(connection);
  offered_us_ += coarse_now_us() - began_us;
}

void UvNetwork::offer_unless_held(UvConnection& connection) {
  if (!holds_back()) return connection.handler_->on_read(connection.received_);
  held_.insert(&connection);
  connection.read_stop();
}

/// Who asks for little has a share besides, and does not wait for a round of all who flood.
void UvNetwork::read_when_due(UvConnection& connection) {
  if (offered_us_ >= 2 * UvLoop::kShareOfTurnUs || connection.readable_bytes() > kModestBytes || !connection.is_read())
    return put_off(connection, Due::read);
  const std::int64_t began_us = coarse_now_us();
  take_turn(connection, Due::read);
  offered_us_ += coarse_now_us() - began_us;
}

/// Not left to the poller, which would name the same ones first each time.
void UvNetwork::put_off(UvConnection& connection, Due due) {
  connection.read_stop();
  const auto [at, is_new] = put_off_.try_emplace(&connection, due);
  if (due == Due::offer) at->second = due;
  if (!is_new) return;
  loop_.post([this, it = &connection] {
    const auto found = put_off_.extract(it);
    if (found && it->state_ == UvConnection::State::draining) it->read_start();  // into the void
    if (found && it->is_read()) it->attempt([&] { take_turn(*it, found.mapped()); });
  });
}

void UvNetwork::take_turn(UvConnection& connection, Due due) {
  // Its end must not overtake what has been read since it was put off.
  if (connection.offer_ || held_.contains(&connection)) due = Due::offer;
  connection.read_start();
  if (due == Due::read ? !connection.read_now() : connection.received_.empty()) return;
  const std::type_info& reader = typeid(*connection.handler_);
  offer_unless_held(connection);
  loop_.handled("read", &reader);
  connection.note_backlog();
}

void UvNetwork::flush_later(UvConnection& connection) {
  if (to_flush_.empty()) loop_.at_turn_end([this] { flush(); });
  to_flush_.push_back(&connection);
}

void UvNetwork::put_off_writing(UvConnection& connection) {
  connection.writes_late_ = true;
  if (late_writers_.insert(&connection).second)
    loop_.post([this, it = &connection] {
      if (late_writers_.erase(it) > 0) it->attempt([it] { it->send_or_compact(); });
    });
  connection.note_backlog();
}

void UvNetwork::flush() {
  flushing_.swap(to_flush_);
  std::size_t ends = 0;
  for (UvConnection* const each : flushing_) {
    if (each->lost_ != 0 && ++ends > kEndsPerTurn) {
      if (lost_.empty())
        post_ahead(loop_, [this] {
          for (UvConnection* const lost : std::exchange(lost_, {})) flush_later(*lost);
        });
      lost_.push_back(each);
      continue;
    }
    each->attempt([each] { each->flush(); });
    loop_.handled("write");
  }
  flushing_.clear();
}

void UvNetwork::shut_down() {
  resolver_.shut_down();
  for (const auto& list : {std::exchange(to_flush_, {}), std::exchange(lost_, {})}) {
    for (UvConnection* const connection : list) {
      connection->flush_requested_ = false;
      if (connection->dead_) delete connection;
    }
  }
  uv_walk(
      loop_.uv(),
      [](uv_handle_t* handle, void*) {
        if (uv_is_closing(handle)) return;
        if (handle->type == UV_TCP || handle->type == UV_POLL || handle->type == UV_SIGNAL)
          static_cast<UvHandleOwner*>(handle->data)->abandon();
      },
      nullptr);
}

}  // namespace braid
