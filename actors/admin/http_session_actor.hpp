// Braid, Apache-2.0.
//
// The actor behind http_session.hpp.
//
//   http_session.cpp   the connection: whose it is, reading, writing answers, and the time that each may take
//   http_request.cpp   one request, from its head to the call of its route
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
#include "actors/admin/routes.hpp"
#include "codecs/http/request_parser.hpp"
#include "runtime/connection_actor.hpp"

namespace braid {

class HttpSession final : public ConnectionActor<DrainTarget::base> {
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
  void respond(AdminResponse response);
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
  bool allows(Verb verb, const Resource& resource);
  AdminResponse denied(Verb verb, const Resource& resource) const;
  AdminResponse overloaded() const;
  void count_body(std::size_t bytes);
  bool is_addressed_to_us(std::string_view host);
  void finish_request();
  void parse_body();
  void run(Result<Json, std::string> body);
  bool is_within_tenant(Need need) const;
  bool has_tag_for(Need need) const;
  bool meets(Need need, const std::string& name);
  void call(const FoundRoute& found, std::map<std::string, std::string> query, std::shared_ptr<const Json> body,
            AdminAnswer reply);
  void run_if_matches(const std::shared_ptr<const Json>& body, const AdminAnswer& reply);
  using AccountsRoute = std::function<AdminResponse(security::Accounts&)>;
  void change_accounts(const AccountsRoute& edit, const AdminAnswer& reply);

  const AdminPort& port_;
  LoopServices& services_;
  Caller caller_;
  KeptMemory kept_;     ///< what has come of a body
  BudgetShare memory_;  ///< that, and what is made of it
  Bytes unparsed_;      ///< of the last read
  KeptMemory kept_unparsed_;
  http::RequestParser parser_;
  Phase phase_ = Phase::reading;
  std::int64_t phase_began_ms_ = 0, phase_ms_ = 0, received_bytes_ = 0;
  Timer deadline_, look_again_;
  bool spoke_ = false;                       ///< something was received
  bool known_ = false;                       ///< to speak HTTP
  bool draining_ = false;                    ///< no request is taken behind this one
  bool is_last_ = port_.is_behind_entrance;  ///< likewise, but it may stream
  std::uint64_t answers_ = 0;

  // Of the request that is under way.
  std::string path_, query_, session_;
  std::size_t body_bytes_ = 0;  ///< of its tree
  FoundRoute route_{};
  std::optional<AdminResponse> refusal_;
  std::map<std::string, std::string> query_values_;
  std::shared_ptr<AdminOutlet> outlet_;
  bool rights_changed_ = false;  ///< since its route was called
};

}  // namespace braid
