// Braid, Apache-2.0.
#include "actors/admin/conditional.hpp"

#include <atomic>

#include "actors/admin/paging.hpp"
#include "security/crypto.hpp"

namespace braid {
namespace {

constexpr std::int64_t kWaitForTurnMs = 10'000;

/// Of all loops. A flag and no queue: there are a few such changes a day.
std::atomic_flag is_turn_taken;

/// Also a change whose client has gone has the turn until it is answered.
struct TurnToChange {
  ~TurnToChange() { give_back(); }
  void give_back() {
    if (std::exchange(is_held, false)) is_turn_taken.clear();
  }
  bool is_held = true;
};

bool names_tag(std::string_view if_match, const std::string& tag) {
  const std::size_t at = if_match.find(tag);
  return if_match == "*" || (at != std::string_view::npos && !if_match.substr(0, at).ends_with("W/"));
}

void await_turn(Loop& loop, ConditionalChange asked, std::int64_t until_ms) {
  if (is_turn_taken.test_and_set()) {
    if (loop.now_ms() >= until_ms)
      return asked.reply(error_at(asked.path, 503, "overloaded", "timed out waiting for other conditional changes"));
    loop.when([] { return !is_turn_taken.test(); },
              [&loop, asked = std::move(asked), until_ms] { await_turn(loop, asked, until_ms); },
              until_ms - loop.now_ms());
    return;
  }
  const AdminAnswer reply = [turn = std::make_shared<TurnToChange>(), to = asked.reply](AdminResponse response) {
    turn->give_back();
    to(std::move(response));
  };
  asked.look([asked, reply](AdminResponse now) {
    if (now.status != 200 && now.status != 404) return reply(std::move(now));
    if (asked.if_match.empty())
      return now.status == 404 ? asked.change(reply)
                               : reply(error_at(asked.path, 412, "exists", "one of that name exists already"));
    if (now.status == 200 && names_tag(asked.if_match, now.tag)) return asked.change(reply);
    reply(error_at(
        asked.path, 412, "changed_meanwhile",
        now.status == 404 ? "the resource does not exist" : "the resource has changed since it had that ETag"));
  });
}

}  // namespace

std::string entity_tag(std::string_view state) {
  return '"' + to_cursor(security::digest(security::Hash::sha256, state).substr(0, 12)) + '"';
}

AdminResponse tagged(Json body) {
  std::string tag = entity_tag(to_json(body));
  return {.body = std::move(body), .allow = {}, .tag = std::move(tag)};
}

void change_if_matches(Loop& loop, ConditionalChange asked) {
  await_turn(loop, std::move(asked), loop.now_ms() + kWaitForTurnMs);
}

}  // namespace braid
