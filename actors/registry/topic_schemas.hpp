// Braid, Apache-2.0.
//
// Payloads and their schemas, as a loop has them (docs/schema-checks.md). What sessions publish is checked by a hook
// that is there only while some topic asks for it; this is for who reads payloads, or writes to topics by another way.
//
// For any actor of the loop. Callbacks run once, in a later turn, and in another actor's context: guard them.
#pragma once

#include <functional>

#include "model/bytes.hpp"
#include "model/errors.hpp"
#include "persistence/catalog/topic.hpp"
#include "schemas/reading.hpp"

namespace braid {

class TopicSchemas {
 public:
  /// Nothing: a schema is not at hand, it is too much work for a loop, or this turn has had its share.
  virtual std::optional<schemas::Reading> read_now(const schemas::Question& question) = 0;
  /// Copies what the question shows.
  virtual void read_later(const schemas::Question& question, std::function<void(schemas::Reading&)> done) = 0;

  /// For who reads on another thread: what it has, which may be null, and the answer that it wants. `name`: of its
  /// questions.
  using KnownRef = std::shared_ptr<const schemas::Known>;
  virtual void learn(std::string name, KnownRef has, schemas::Wanted wanted, std::function<void(KnownRef)> done) = 0;

  struct Sifted {
    std::vector<bool> passes;  ///< by record
    /// `invalid_record`: one is refused. Else a dead letter could not be written.
    Errc error = Errc::none;
    std::string reason = {};
  };
  /// Checks a batch that is not compressed, and answers when its dead letters are durable; for a topic in the order
  /// asked. Without anybody to tell of a refusal, what would be refused becomes a dead letter. Those bear
  /// `publisher` (AppendBatch), or they might come back to it and fail again, without end.
  virtual void sift(TopicRef topic, Bytes batch, bool can_refuse, std::uint64_t publisher,
                    std::function<void(const Sifted&)> done) = 0;

 protected:
  ~TopicSchemas() = default;
};

}  // namespace braid
