// Braid, Apache-2.0.
//
// The actor behind http_session.hpp.
//
//   http_session.cpp   the connection: whose it is, reading, writing answers, and the time that each may take
//   http_request.cpp   one request, from its head until it is run here (route_runner.hpp) or forwarded
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/admin/http_response.hpp"
#include "actors/admin/http_session.hpp"
#include "actors/admin/mcp/protocol.hpp"
#include "actors/admin/route_runner.hpp"
#include "actors/admin/streams/endpoint.hpp"
#include "codecs/http/request_parser.hpp"
#include "runtime/connection_actor.hpp"

namespace braid {

class HttpSession final : public ConnectionActor<DrainTarget::base>, private RouteRunner {
 public:
  HttpSession(caf::actor_config& config, Loop& loop, const AdminPort& port, Caller caller,
              std::unique_ptr<Stream> stream);
  const char* name() const override { return "http-session"; }

 protected:
  behavior_type make_behavior() override;
  void on_exit() override;
  void received(ReceiveBuffer& buffer) override;
  void drained() override;

 private:
  enum class Phase : std::uint8_t { idle, reading, verifying, answering, streaming, ended };

  // http_session.cpp
  void enter_phase(Phase phase, std::int64_t ms);
  bool is_http(std::string_view start);
  bool give_to(const std::function<void(std::unique_ptr<Stream>)>& taker);
  void parse();
  bool may_read();
  void read_on();
  void advance(std::string_view& bytes);
  void count_answer(int status);
  void respond(AdminResponse response) override;
  void open_outlet(const AdminResponse& response);
  void close_outlet();
  void refuse(AdminResponse response);
  HttpFraming framing(bool may_stay);
  void send(std::vector<Bytes> chunks);
  void end();
  void late();
  void give_up();
  void report(std::string_view reason);

  // http_request.cpp
  void begin_request();
  void log_in(std::function<void(std::optional<Login>)> then);
  void await_body(std::optional<Login> login);
  std::size_t most_body_bytes() const;
  std::optional<AdminResponse> check_head(std::optional<Login> login);
  bool is_json(std::string_view type) const;
  AdminResponse overloaded() const;
  void count_body(std::size_t bytes);
  bool is_addressed_to_us(std::string_view host);
  void finish_request();
  void run_or_forward();
  /// Returns true if the request will run again, in place of this answer.
  bool repeats_read(const AdminResponse& answer);
  void forward_live_list(AdminAnswer reply);
  void check_rights_and_run();
  bool count_as_client();
  void run_stream_request();
  void run_mcp_request();
  void run_mcp_message(const Json& message);
  /// Takes the answer to one message of a batch. Returns true after the last, and `answer` is then that of the batch.
  bool completes_batch(AdminResponse& answer);
  const http::RequestHead& request_head() const override { return tool_call_ ? tool_call_->head : parser_.head(); }
  void on_rights_changed() override;

  const AdminPort& port_;
  LoopServices& services_;
  KeptMemory kept_;     ///< what has come of a body
  BudgetShare memory_;  ///< that, and what is made of it
  Bytes unparsed_;      ///< of the last read
  KeptMemory kept_unparsed_;
  http::RequestParser parser_;
  Phase phase_ = Phase::reading;
  std::int64_t phase_began_ms_ = 0, phase_ms_ = 0, received_bytes_ = 0;
  Timer deadline_;
  bool spoke_ = false;  ///< something was received
  std::optional<Admission> client_admission_;
  bool known_ = false;     ///< to speak HTTP
  bool draining_ = false;  ///< no request is taken behind this one

  // Of the request that is under way.
  std::string query_;
  std::optional<AdminResponse> refusal_;
  /// A GET in a cluster runs again while a shard that it needs is between two leaders.
  struct Read {
    std::map<std::string, std::string> query;
    std::int64_t until_ms = 0;
  };
  std::unique_ptr<Read> read_;
  std::shared_ptr<AdminOutlet> outlet_;
  std::shared_ptr<streams::Exchange> exchange_;
  /// A call of an MCP tool goes on as the request of the tool's route.
  struct ToolRequest {
    http::RequestHead head;
    std::string body;
    mcp::Envelope envelope;
  };
  std::unique_ptr<ToolRequest> tool_call_;
  /// The messages of an MCP batch run one after the other.
  struct ToolBatch {
    Json::Array messages;
    std::vector<AdminResponse> answers = {};
  };
  std::unique_ptr<ToolBatch> tool_batch_;
};

}  // namespace braid
