// Braid, Apache-2.0.
//
// One link at the edge, across all its connections. It connects again after each end, measures the backlog, reports
// lag and loss, and frees what has been forwarded.
#pragma once

#include <memory>
#include <string>

#include <braid/built_in.hpp>
#include "actors/extensions/instance.hpp"
#include "actors/links/connector.hpp"
#include "actors/links/edge_session.hpp"
#include "actors/links/lag_report.hpp"
#include "runtime/backoff.hpp"

namespace braid::links {

/// It runs in the context of the extension's shard 0.
class EdgeLink {
 public:
  struct Surroundings {
    ext::Shard& shard;
    ExtensionInstance& instance;
    kafka::Access& topics;
    Connector& connector;
  };

  /// The shard's state has the link's progress under this key.
  static std::string progress_key(std::string_view name) { return "G" + std::string(name); }

  EdgeLink(const Surroundings& surroundings, const std::string& name);
  ~EdgeLink();
  EdgeLink(const EdgeLink&) = delete;
  EdgeLink& operator=(const EdgeLink&) = delete;

  /// Ends the present connection, if there is one, and goes on with this definition.
  void set_definition(Definition definition);
  const Definition& definition() const { return link_; }

  /// The state of the link and its topics, for the admin API.
  Json::Object describe() const;

 private:
  /// Wraps a callback, which is dropped if the link has been changed or deleted meanwhile.
  template <class Callback>
  auto for_this_definition(Callback callback);

  void tick();
  void connect();
  void follow_session();
  void fail(const std::string& reason);
  void disconnect();
  bool is_connected() const { return session_state_ && session_state_->was_welcomed && !session_state_->has_ended; }
  std::vector<TopicStatus> pull_status() const;
  void report();
  std::vector<std::string> find_problems(const TopicStatus& push, const TopicStatus& pull) const;
  void store_progress();
  void free_forwarded(const Backlog& stored);

  const Surroundings in_;
  Definition link_;
  std::shared_ptr<const void> lifetime_;
  std::shared_ptr<Backlog> backlog_ = std::make_shared<Backlog>();
  std::shared_ptr<Traffic> traffic_ = std::make_shared<Traffic>();

  std::optional<TlsContext> tls_;
  LinkActor session_;
  std::shared_ptr<SessionState> session_state_;
  Backoff backoff_{{.first_ms = 500, .longest_ms = 15'000}};
  std::size_t next_url_ = 0;
  std::int64_t connect_at_ms_ = 0, down_since_ms_ = 0, last_contact_ms_ = 0;
  bool is_connecting_ = false, has_logged_connection_ = false;
  std::string error_, site_;
  std::vector<TopicStatus> pull_;

  /// The most records that were ever lost or rejected, and when that number last grew, in wall clock time.
  std::int64_t missing_records_ = 0, missing_since_ms_ = 0;
  std::string stored_progress_;
  std::int64_t store_at_ms_ = 0;

  LagMetrics push_metrics_, pull_metrics_;
  std::shared_ptr<ext::Metric> connected_, sent_bytes_, received_bytes_, live_dropped_;
  std::vector<ext::Lease> problems_;
  Timer timer_;
};

}  // namespace braid::links
