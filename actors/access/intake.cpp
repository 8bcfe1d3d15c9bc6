// Braid, Apache-2.0.
#include "actors/access/intake.hpp"

#include "actors/hooks/hooks.hpp"

namespace braid {
namespace {

bool has_hooks_for(const kafka::Access& access, const Topic& topic) {
  const Hooks* const hooks = access.loop_services().store_hooks;
  return hooks && hooks->looks_at(topic.name);
}

}  // namespace

bool opens_batches(const kafka::Access& access, const kafka::OpenTopic& topic) {
  return !topic.grant().is_whole() || has_hooks_for(access, *topic);
}

std::shared_ptr<HookPass> admit(PinnedBase& actor, kafka::Access& access, const kafka::OpenTopic& topic,
                                Feedback feedback, const Bytes& plain, HookPass::Done done) {
  assert(topic && "an entrance answers by itself for a topic that is denied or missing");
  const auto excess = access.check_disk();
  if (excess || !opens_batches(access, topic)) {
    done(excess ? HookedRecords{.reason = excess->text(), .must_retry = true} : HookedRecords{plain});
    return nullptr;
  }
  const auto find_target = [&access](std::string_view name, const RawRecord& record) {
    const kafka::OpenTopic target = access.open_records(Verb::write, name);
    const bool accepts =
        target && !target->internal && target.grant().allows(record) && (record.key || !target->settings.compacts());
    return accepts ? target.ref() : nullptr;
  };
  const std::string name(access.name_of(*topic));
  return HookPass::begin(actor, access,
                         {Gate::Way::in, name, feedback, topic.grant(), has_hooks_for(access, *topic), find_target},
                         plain, [&access, name, done = std::move(done)](HookedRecords result) {
                           if (result.denied != 0)
                             access.note_denial("write topic:" + name, "no ACL allows some of the keys");
                           done(std::move(result));
                         });
}

}  // namespace braid
