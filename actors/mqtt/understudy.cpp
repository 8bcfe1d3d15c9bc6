// Braid, Apache-2.0.
#include "actors/mqtt/understudy.hpp"

#include "actors/mqtt/session.hpp"

namespace braid::mqtt {
namespace {

class SessionUnderstudy final : public Understudy {
 public:
  SessionUnderstudy(const LoopServices& services, OpenAccess open_access, Extensions& extensions,
                    const NamedListener& listener)
      : services_(services), open_access_(std::move(open_access)), extensions_(extensions), listener_(listener) {}

  Followed follow(std::string_view received, const Briefing& briefing) override {
    Followed followed;
    if (heard_) heard_->decoder.set_limits(decode_limits(services_.settings.mqtt_protocol, briefing.empty()));
    while (heard_) {
      const std::size_t passed_over = std::min(too_large_bytes_, received.size() - followed.bytes);
      followed.bytes += passed_over;
      too_large_bytes_ -= passed_over;
      Packet packet;
      const auto step = heard_->decoder.next(received.substr(followed.bytes), packet);
      if (step.status == Decoder::Status::need_more) return {followed.bytes, step.bytes};
      if (step.status == Decoder::Status::too_large) {
        too_large_bytes_ = step.bytes;
        continue;
      }
      followed.bytes += step.bytes;
      // What is wrong with it is for the session to say.
      step.status == Decoder::Status::packet ? note(packet) : heard_.reset();
    }
    return {received.size()};
  }

  std::size_t memory_bytes() const override {
    constexpr std::size_t alias_entry_bytes = 64;
    return heard_ ? heard_->alias_bytes + heard_->aliases.size() * alias_entry_bytes : 0;
  }

  std::uint64_t step_in(const Briefing& briefing, std::unique_ptr<Stream> stream, Admission admission) override {
    if (!heard_ || !heard_->decoder.connected() || too_large_bytes_ != 0) return 0;
    Access access = open_access_(*stream, std::move(admission));
    const auto actor = spawn_on<Session>(services_.loop, std::move(access), std::move(stream), extensions_, &listener_);
    auto& session = *static_cast<Session*>(caf::actor_cast<caf::abstract_actor*>(actor));
    session.enter([&] { session.step_in(briefing, std::move(*heard_)); });
    return actor.id();
  }

 private:
  void note(const Packet& packet) {
    heard_->has_pinged |= type_of(packet) == PacketType::pingreq;
    const auto* publish = std::get_if<Publish>(&packet);
    if (!publish || publish->topic.empty() || !publish->properties.has(PropertyId::topic_alias)) return;
    std::string& name = heard_->aliases[publish->properties.topic_alias];
    heard_->alias_bytes += publish->topic.size() - name.size();
    name = publish->topic;
  }

  const LoopServices& services_;
  const OpenAccess open_access_;
  Extensions& extensions_;
  const NamedListener& listener_;
  std::optional<Overheard> heard_ = Overheard{Decoder()};  ///< nothing once it has lost track
  std::size_t too_large_bytes_ = 0;  ///< that are still to come of a publish that the session passes over
};

}  // namespace

std::unique_ptr<Understudy> make_understudy(const LoopServices& services, OpenAccess open_access,
                                            Extensions& extensions, const NamedListener& listener) {
  return std::make_unique<SessionUnderstudy>(services, std::move(open_access), extensions, listener);
}

}  // namespace braid::mqtt
