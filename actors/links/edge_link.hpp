// Braid, Apache-2.0.
//
// One link at the edge, across all its connections. It connects again after each end, measures the backlog, reports
// lag and loss, and frees what has been forwarded.
#pragma once

#include <memory>
#include <string>

#include "actors/federation/job.hpp"
#include "actors/federation/redial.hpp"
#include "actors/links/connector.hpp"
#include "actors/links/edge_session.hpp"
#include "actors/links/lag_report.hpp"

namespace braid::links {

class EdgeLink final : public federation::Job {
 public:
  /// The shard's state has the link's progress under this key.
  static std::string progress_key(std::string_view name) { return "G" + std::string(name); }
  /// The stored definition has `Definition::defined_ms` in this field.
  static constexpr const char* kDefinedField = "defined_at";

  EdgeLink(const federation::JobHost& host, const std::string& name);
  ~EdgeLink() override;
  EdgeLink(const EdgeLink&) = delete;
  EdgeLink& operator=(const EdgeLink&) = delete;

  void start(const Json& definition) override;
  void stop() override;
  std::vector<std::string> tick() override;
  federation::JobStatus status() const override;
  /// As Connection::incoming_flows returns them, also without a connection.
  Json incoming_flows() const;

 private:
  /// Wraps a callback, which is dropped if the link has been changed or deleted meanwhile.
  template <class Callback>
  auto for_this_definition(Callback callback);

  void connect();
  void follow_session();
  void fail(const std::string& reason);
  void disconnect();
  bool is_connected() const { return session_state_ && session_state_->was_welcomed && !session_state_->has_ended; }
  const Url& address() const { return link_.to.at(redial_.address()); }
  std::optional<std::int64_t> clock_skew_ms() const;
  std::vector<TopicStatus> pull_status() const;
  /// Updates the metrics, and returns the problems.
  std::vector<std::string> report();
  std::vector<std::string> find_problems(const TopicStatus& push, const TopicStatus& pull) const;
  void store_progress();
  void free_forwarded(const Backlog& stored);

  const federation::JobHost& in_;
  Definition link_;
  std::string mistake_;  ///< It says what is wrong with the stored definition.
  std::shared_ptr<const void> lifetime_;
  std::shared_ptr<Backlog> backlog_ = std::make_shared<Backlog>();
  std::shared_ptr<Traffic> traffic_ = std::make_shared<Traffic>();

  std::optional<TlsContext> tls_;
  LinkActor session_;
  std::shared_ptr<SessionState> session_state_;
  federation::Redial redial_;
  std::int64_t last_contact_ms_ = 0;
  bool is_connecting_ = false, has_logged_connection_ = false;
  std::string site_;
  std::vector<TopicStatus> pull_;

  /// The most records that were ever lost or rejected, and when that number last grew, in wall clock time.
  std::int64_t missing_records_ = 0, missing_since_ms_ = 0;
  std::string stored_progress_;
  std::int64_t store_at_ms_ = 0;

  LagMetrics push_metrics_, pull_metrics_;
  std::shared_ptr<ext::Metric> connected_, sent_bytes_, received_bytes_, live_dropped_;
  SkewMetric skew_;
};

}  // namespace braid::links
