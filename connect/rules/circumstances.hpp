// Braid, Apache-2.0.
//
// The clock, the dice and the schemas, as rules get them on a loop and away from it. Schemas are decoded on the loop
// only, and may take a while: an evaluation that needs what is not there yet notes that, its result is thrown away, and
// it is made again when the answer has come.
#pragma once

#include <braid/built_in.hpp>

#include "rules/evaluation.hpp"

namespace braid::connect::ruling {

class Circumstances final : public rules::Surroundings {
 public:
  /// For another thread.
  Circumstances() = default;
  /// For the loop of `host`.
  explicit Circumstances(ext::Host& host) : host_(&host) {}

  std::optional<std::int64_t> time_ms() const override { return host_ ? host_->time_ms() : time_ms_; }
  std::optional<std::uint64_t> roll_dice() const override;
  Result<Json, std::string> decode(std::string_view subject, std::string_view bytes, std::string_view type,
                                   rules::Evaluation& evaluation) const override;
  /// Nothing: it has no schema.
  std::optional<rules::Value> decode_payload(std::string_view topic, rules::Evaluation& evaluation) const;

  /// Nothing: it has no schema ID, or does not fit that schema.
  std::optional<rules::Value> decode_key(std::string_view topic, std::string_view key,
                                         rules::Evaluation& evaluation) const;
  bool wants_more() const { return wanted_.has_value(); }

 private:
  friend class Workshop;
  struct Question {
    std::string topic, value, subject, type;
    ext::BuiltInBroker::Part part;
  };
  ext::TypedDecoded ask(const ext::Encoded& encoded, rules::Evaluation& evaluation,
                        ext::BuiltInBroker::Part part = ext::BuiltInBroker::Part::value) const;

  ext::Host* host_ = nullptr;  ///< null away from the loop
  std::int64_t time_ms_ = 0;
  mutable std::uint64_t dice_ = 0;
  std::vector<std::pair<Question, ext::TypedDecoded>> answers_;
  mutable std::optional<Question> wanted_;
};

/// A thread for what takes longer than a loop can spare. It is started by its first job.
class Workshop {
 public:
  static constexpr rules::Budget budget{500'000'000, 64 << 20};

  explicit Workshop(ext::Host& host) : host_(host) {}
  /// `work` runs there, again and again until it wants no more; then `done` here.
  void run(std::function<void(const Circumstances&)> work, std::function<void()> done);

 private:
  struct Job;
  void go_on(const std::shared_ptr<Job>& job);

  ext::Host& host_;
  std::shared_ptr<ext::Thread> thread_;
};

}  // namespace braid::connect::ruling
