// Braid, Apache-2.0.
//
// Runs an authenticated request: it parses the body, checks and audits the permissions, and calls the route. An HTTP
// session and a request that another node has forwarded both derive from it, so both apply the same checks.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "actors/admin/routes.hpp"
#include "codecs/http/request_parser.hpp"
#include "runtime/pinned.hpp"

namespace braid {

class RouteRunner {
 public:
  RouteRunner(const RouteRunner&) = delete;
  RouteRunner& operator=(const RouteRunner&) = delete;

 protected:
  /// A byte of JSON takes this much of the memory budget once it is parsed.
  static constexpr std::size_t kTreeBytesPerByte = 8;

  /// `actor` is the object that derives from this class.
  RouteRunner(PinnedBase& actor, AdminApi& api, Caller caller) : caller_(std::move(caller)), actor_(actor), api_(api) {}
  virtual ~RouteRunner() = default;

  /// Sends the answer, and increments `answers_`.
  virtual void respond(AdminResponse response) = 0;
  virtual const http::RequestHead& request_head() const = 0;
  virtual void on_rights_changed() {}

  /// The members below must describe the request, and its route must exist.
  void run_route(std::string body);
  /// Whether the client asks for a list as a stream of events.
  bool wants_live_list() const;
  /// Whether it is a change with If-Match or If-None-Match.
  bool is_conditional() const;
  /// From now on a change of the caller's rights calls `on_rights_changed`.
  void watch_rights();
  bool is_within_tenant(Need need) const;
  bool has_tag_for(Need need) const;
  AdminResponse denied(Verb verb, const Resource& resource) const;

  Caller caller_;
  std::uint64_t answers_ = 0;  ///< A callback that finds another count belongs to a request that has been answered.
  std::string path_, session_;
  std::size_t body_bytes_ = 0;  ///< The memory of the parsed body.
  FoundRoute route_{};
  std::map<std::string, std::string> query_values_;
  bool rights_changed_ = false;  ///< The caller's rights have changed since the route was called.

 private:
  using AccountsRoute = std::function<AdminResponse(security::Accounts&)>;

  void run_parsed(Result<Json, std::string> body);
  /// These two audit the decision. They answer the request, and return false, if it is denied.
  bool allows(Verb verb, const Resource& resource);
  bool meets(Need need, const std::string& name);
  void call_route(const FoundRoute& found, std::map<std::string, std::string> query, std::shared_ptr<const Json> body,
                  AdminAnswer reply);
  void run_if_matches(const std::shared_ptr<const Json>& body, const AdminAnswer& reply);
  void change_accounts(const AccountsRoute& edit, const AdminAnswer& reply);

  PinnedBase& actor_;
  AdminApi& api_;
};

}  // namespace braid
