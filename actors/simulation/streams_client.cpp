// Braid, Apache-2.0.
//
// The Durable Streams protocol on a JSON stream, with one request under way: an idempotent producer, and a reader
// with long polls.
#include <re2/re2.h>

#include "actors/simulation/client.hpp"
#include "actors/simulation/login.hpp"
#include "config/json.hpp"

namespace braid::simulation {
namespace {

class StreamsClient final : public Client {
 public:
  using Client::Client;

  void rewind() override {
    if (plan.publishes) return;
    hang_up("to read everything again");
    record({Event::Kind::rewound});
    offset_ = "-1";
  }

 private:
  void on_connected() override {
    record({.kind = Event::Kind::connected, .node = dialled()});
    send_waiting();
  }
  void forget_connection() override { is_asking_ = false; }
  void keep_alive() override {
    if (!is_asking_) expect_answer();
  }

  void send_waiting() override {
    if (!is_connected() || is_asking_) return;
    if (!plan.publishes) return ask("GET", "?live=long-poll&offset=" + offset_);
    if (unanswered_.empty()) return;
    Outgoing& message = unanswered_.begin()->second;
    ask("POST", "",
        fmt::format("Content-Type: application/json\r\nProducer-Id: {}\r\nProducer-Epoch: 0\r\nProducer-Seq: {}\r\n",
                    plan.name, message.number - 1),
        note_sent(message));
  }

  void ask(std::string_view method, std::string_view query, std::string lines = {}, std::string_view body = {}) {
    if (stage_.scenario.has_login) lines += authorization_line(plan.name, password_of(plan));
    is_asking_ = true;
    expect_answer();
    write(Bytes::copy(fmt::format("{} {}{} HTTP/1.1\r\nHost: {}\r\n{}Content-Length: {}\r\n\r\n{}", method,
                                  plan.stream_path(), query, host_of(dialled()), lines, body.size(), body)));
  }

  bool take_frame(ReceiveBuffer& received) override {
    static const RE2 status_line(R"(^HTTP/1.1 (\d+))"), length_line(R"(\nContent-Length: (\d+))"),
        offset_line(R"(\nStream-Next-Offset: (\S+))");
    const Bytes held = received.shared();
    const std::size_t head_bytes = held.view().find("\r\n\r\n");
    if (head_bytes == std::string_view::npos) return false;
    const std::string head(held.view().substr(0, head_bytes));
    std::size_t body_bytes = 0;
    RE2::PartialMatch(head, length_line, &body_bytes);
    if (held.size() < head_bytes + 4 + body_bytes) return false;
    received.skip(head_bytes + 4 + body_bytes);
    const std::string_view body = held.view().substr(head_bytes + 4, body_bytes);
    int status = 0;
    if (!std::exchange(is_asking_, false) || !RE2::PartialMatch(head, status_line, &status))
      return hang_up_on_nonsense("no answer to a request"), false;
    if (status / 100 != 2) return take_refusal(status, body), false;
    if (plan.publishes)
      note_answer(unanswered_.begin()->first, {Event::Kind::acknowledged});
    else if (!RE2::PartialMatch(head, offset_line, &offset_) || !take_messages(body))
      return hang_up_on_nonsense("a page without its offset, or one that is no JSON array"), false;
    send_waiting();
    return true;
  }

  void take_refusal(int status, std::string_view body) {
    if (status == 409 || status == 410)
      stage_.checker.violate(plan.publishes ? "forgotten" : "lost", fmt::format("{} is told {}", plan.name, body));
    hang_up(fmt::format("status {}: {}", status, body));
  }

  /// A record whose value is not JSON comes as a string.
  bool take_messages(std::string_view body) {
    if (!is_ready()) record({.kind = Event::Kind::subscribed, .to = plan.address});
    note_subscribed();
    if (body.empty()) return true;
    const auto page = parse_json(body);
    if (!page || !page->get<Json::Array>()) return false;
    for (const Json& message : *page->get<Json::Array>())
      note_received({Event::Kind::received, plan.address},
                    message.get<std::string>() ? *message.get<std::string>() : to_json(message));
    return true;
  }

  bool is_asking_ = false;
  std::string offset_ = "-1";
};

}  // namespace

std::unique_ptr<Client> make_streams_client(Stage& stage, const ClientPlan& plan, std::uint16_t port) {
  return std::make_unique<StreamsClient>(stage, plan, port);
}

}  // namespace braid::simulation
