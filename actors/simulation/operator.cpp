// Braid, Apache-2.0.
#include "actors/simulation/operator.hpp"

#include <fmt/core.h>

#include "actors/simulation/login.hpp"
#include "config/units.hpp"

namespace braid::simulation {
namespace {

constexpr std::int64_t kAdminPatienceMs = 12'000, kInsistMs = 300;

/// The answer ends with the connection.
class AdminRequest final : public Dialler {
 public:
  AdminRequest(Stage& stage, std::string line, std::string body, std::function<void(int)> done)
      : Dialler(stage), line_(std::move(line)), body_(std::move(body)), done_(std::move(done)) {}
  using Dialler::dial;

 private:
  void on_connected() override {
    write(Bytes::copy(fmt::format(
        "{} HTTP/1.1\r\nHost: {}\r\n{}Connection: close\r\nContent-Type: "
        "application/json\r\nContent-Length: {}\r\n\r\n{}",
        line_, host_of(dialled()), stage_.scenario.has_login ? authorization_line("admin", kAdminPassword) : "",
        body_.size(), body_)));
  }
  bool take_frame(ReceiveBuffer& received) override {
    answer_ += received.take(received.size()).view();
    return false;
  }
  void on_hung_up(const std::string&, bool) override {
    const std::size_t head_bytes = answer_.find("\r\n\r\n");
    const bool has_head = head_bytes != std::string::npos && head_bytes >= 12;
    const auto status = static_cast<int>(has_head ? parse_integer(answer_.substr(9, 3)).value_or(0) : 0);
    if (status != 0)
      stage_.record({.kind = Event::Kind::answered,
                     .to = line_,
                     .value = answer_.substr(head_bytes + 4),
                     .status = status,
                     .node = dialled(),
                     .client = "operator"});
    stage_.between_turns([done = std::move(done_), status] { done(status); });
  }

  const std::string line_, body_;
  std::function<void(int)> done_;
  std::string answer_;
};

}  // namespace

void Operator::request(std::int32_t node, std::string line, std::string body, std::function<void(int)> done) {
  const auto ended = [this, open = open_.insert(line), done = std::move(done)](int status) {
    open_.erase(open);
    done(status);
  };
  auto made = std::make_unique<AdminRequest>(stage_, std::move(line), std::move(body), ended);
  made->dial(node == 0 && is_at_edge_ ? stage_.any_of(stage_.edge_nodes) : node, port_, kAdminPatienceMs);
  requests_.push_back(std::move(made));
}

void Operator::set_up(std::deque<SetupRequest> requests, std::function<void()> done) {
  if (requests.empty()) return done();
  const SetupRequest first = std::move(requests.front());
  requests.pop_front();
  const auto rest = std::make_shared<std::deque<SetupRequest>>(std::move(requests));
  insist(first.line, first.body, 409, [this, rest, done = std::move(done)] { set_up(std::move(*rest), done); });
}

void Operator::insist(const std::string& line, const std::string& body, int also_good, std::function<void()> done) {
  request(0, line, body, [=, this](int status) {
    if (status / 100 == 2 || status == also_good) return done();
    stage_.after(kInsistMs, [=, this, open = open_.insert(line)] {
      open_.erase(open);
      insist(line, body, also_good, done);
    });
  });
}

}  // namespace braid::simulation
