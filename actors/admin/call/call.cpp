// Braid, Apache-2.0.
#include "actors/admin/call/call.hpp"

#include <fmt/format.h>

#include "actors/access/access.hpp"
#include "actors/admin/call/hooked.hpp"
#include "actors/admin/stalled_shards.hpp"

namespace braid {

namespace {
/// A little less than the session waits.
constexpr std::int64_t kLongestCallMs = 55'000;
/// Proxies end what is silent for a minute.
constexpr std::int64_t kKeepAliveMs = 15'000;
/// What may be left when a client has waited for its answer.
constexpr std::int64_t kForgivenDebtUs = 100'000;
}  // namespace

AdminCall::AdminCall(caf::actor_config& config, Loop& loop, const std::vector<Services*>& all, Services& own,
                     NodeAdmin& admin, const AdminRequest& asked, CallArguments arguments, AdminAnswer reply)
    : AdminAgent(config, loop, all, own),
      node(admin),
      caller(asked.caller->deputy()),
      path(asked.route->path),
      names(asked.names),
      given(std::move(arguments)),
      reply_(std::move(reply)),
      began_ms_(loop.now_ms()),
      memory_(own.budget) {
  memory_.set(asked.body_bytes);  // it may outlive its connection
}

void AdminCall::begin(AdminTask task, bool changes_data) {
  enter([&] {
    timer_ = after(kLongestCallMs, [this] { fail(504, "timed_out", "the broker did not answer in time"); });
    if (task.needs_services) services.shard_life.watch(guard([this] { fail_if_shards_are_gone(); }), lifetime_);
    if (task.calls_leaders) end_with_incarnation();
    needs_services_ = task.needs_services;
    changes_data ? when_clients_may_come(task.begin) : task.begin(*this);
  });
}

void AdminCall::when_clients_may_come(void (*work)(AdminCall&)) {
  if (services.shard_life.has_loaded()) return work(*this);
  const auto begin = guard([this, work] { work(*this); });
  needs_services_ ? services.shard_life.when_loaded(begin) : services.shard_life.when_not_loading(begin);
}

/// The other nodes forget the subscriptions of a fenced node, and refuse its calls.
void AdminCall::end_with_incarnation() {
  incarnation_ = services.cluster_interest.own_incarnation();
  const auto look = [this] {
    const std::uint64_t before = std::exchange(incarnation_, services.cluster_interest.own_incarnation());
    if (before != 0 && before != incarnation_)
      fail(503, "unavailable", "this node has lost touch with the cluster; the request may or may not have been done",
           "try again");
  };
  services.cluster_interest.watch(guard(look), lifetime_);
}

void AdminCall::fail_if_shards_are_gone() {
  if (services.shard_life.is_here()) return;
  fail(503, "not_leader", "this node no longer leads shard 0; the request may or may not have been carried out",
       "try again");
}

void AdminCall::on_exit() {
  lifetime_.reset();
  for (const Then& work : std::exchange(at_end_, {})) work();
  memory_.set(0);
  const bool is_killed = fail_state() == caf::exit_reason::kill;
  if (reply_ && !is_killed) std::exchange(reply_, nullptr)(error_at(path, 500, "internal", "the request has failed"));
  if (outlet_ && outlet_->end && !is_killed) outlet_->end(false);
  on_wake = nullptr;
  on_deliver = nullptr;
  on_stored = nullptr;
  when_drained_ = nullptr;
  // In the next turn, when its callbacks have let go of them.
  if (!kept_.empty() && !is_killed)
    loop().post([&home = loop(), kept = std::make_shared<decltype(kept_)>(std::move(kept_))] {
      home.offload([kept] { kept->clear(); }, [] {});
    });
  kept_.clear();
  AdminAgent::on_exit();
}

bool AdminCall::count_memory(std::uint64_t bytes) {
  memory_.set(bytes);
  if (bytes <= AdminRoute::kUsualBodyBytes || !services.budget.exceeded()) return true;
  fail(503, "overloaded", "the broker does not have enough memory for a response of this size",
       "request a smaller page");
  return false;
}

bool AdminCall::allow(Verb verb, const Resource& resource) {
  if (caller.allow(verb, resource)) return true;
  deny(verb, resource);
  return false;
}

bool AdminCall::can_reach(ShardId shard) {
  const auto problem = StalledShards(*this).explain(shard);
  if (problem) fail(503, "unavailable", *problem, "start these nodes, and try again");
  return !problem;
}

bool AdminCall::has_room_to_publish() {
  if (const auto excess = caller.check_disk()) {
    fail(429, "over_quota", excess->text(), "delete messages, or raise the limit with `braid quota set`");
    return false;
  }
  // Quotas delay the answer, for which a client need not wait.
  if (const ClientQuotasRef& all = services.directory.quotas(); !all->empty()) {
    SessionQuotas own;
    own.update(*services.quota_buckets, all, caller.principal().name, std::nullopt, loop().now_us());
    if (own.produce() && own.produce()->wait_us(loop().now_us()) > kForgivenDebtUs) {
      fail(429, "over_quota", "this user has published more than its quota allows", "try again later");
      return false;
    }
  }
  const bool disk_is_low =
      services.disk_space->low() || (!services.shard_life.is_here() && services.follower->is_disk_short);
  if (!disk_is_low && !services.budget.exceeded()) return true;
  fail(503, "overloaded", disk_is_low ? "the broker is low on disk space" : "the broker's memory budget is exceeded",
       "try again later");
  return false;
}

void AdminCall::pay(ConnectionAccess& by, bool for_publishing, std::size_t bytes, const Then& then) {
  if (held) return after_holds(*this, [=, this, &by] { pay(by, for_publishing, bytes, then); });
  const Direction direction = for_publishing ? Direction::produce : Direction::consume;
  by.charge(this, direction, bytes, then);
  if (!by.is_over_quota(direction)) then();
}

// -- answers ----------------------------------------------------------------------------------------------------------

void AdminCall::answer(AdminResponse response) {
  if (reply_) {
    std::exchange(reply_, nullptr)(with_unanswered(std::move(response), path, unanswered));
  } else if (may_send_events_) {
    send_piece(event_of("problem", response.body));
    end_pieces();
  }
  quit();
}

void AdminCall::fail(int status, std::string_view code, std::string message, std::string hint) {
  if (status == 404 && is_rabbitmq_path(path)) return answer(rabbitmq_error(404, "Object Not Found", "Not Found"));
  answer(error_at(path, status, code, std::move(message), std::move(hint)));
}

void AdminCall::fail(Errc error, std::string message) {
  const AdminError whole{error, message.empty() ? std::string(to_string(error)) : std::move(message)};
  answer(is_rabbitmq_path(path) ? rabbitmq_error(whole) : error_response(whole));
}

void AdminCall::deny(Verb verb, const Resource& resource) {
  const std::string& user = caller.principal().name;
  answer(denial_at(path, user, fmt::format("{} may not {} {}", user, to_string(verb), to_string(resource))));
}

std::optional<PageWish> AdminCall::page_wish() {
  auto wish = page_wish_of(given);
  if (wish) return std::move(*wish);
  answer(wish.error());
  return std::nullopt;
}

void AdminCall::answer_page(std::string list, std::uint64_t total, const std::optional<std::string>& next,
                            std::function<Json::Array()> things, Json::Object more) {
  answer(made_elsewhere([list = std::move(list), things = std::move(things), total, next, more = std::move(more)] {
    Json::Object page = page_json(list, things(), total, next);
    page.insert(page.end(), more.begin(), more.end());
    return page;
  }));
}

// -- piece by piece ---------------------------------------------------------------------------------------------------

void AdminCall::open_outlet(std::string_view type) {
  timer_.cancel();
  outlet_ = std::make_shared<AdminOutlet>();
  outlet_->closed = guard([this] { quit(); });
  outlet_->drained = guard([this] {
    if (when_drained_) std::exchange(when_drained_, nullptr)();
  });
  if (reply_)
    std::exchange(reply_,
                  nullptr)({.body = {}, .allow = {}, .text_type = type, .outlet = outlet_, .unanswered = unanswered});
  if (!outlet_->write) quit();
}

void AdminCall::open_events(std::function<bool()> is_allowed) {
  open_outlet("text/event-stream");
  may_send_events_ = std::move(is_allowed);
  send_piece(event_of("ready", Json::Object{}));
  keep_alive();
}

void AdminCall::keep_alive() {
  timer_ = after(kKeepAliveMs, [this] {
    if (!outlet_->is_full) send_piece(Bytes::literal(":\n\n"));
    keep_alive();
  });
}

void AdminCall::send_piece(Bytes piece, Then then) {
  if (!outlet_->write) return;
  // The session hears of new rules a little later than they are in force.
  if (may_send_events_ && !may_send_events_()) return quit();
  outlet_->write(std::move(piece));
  if (!then) return;
  if (outlet_->is_full)
    when_drained_ = std::move(then);
  else
    then();
}

void AdminCall::end_pieces() {
  if (outlet_->end) outlet_->end(!may_send_events_ || may_send_events_());
  quit();
}

void AdminCall::pour(std::string_view type, std::function<bool(std::string&)> fill) {
  pour_on(type, share<std::function<bool(std::string&)>>(std::move(fill)));
}

void AdminCall::pour_on(std::string_view type, const std::shared_ptr<std::function<bool(std::string&)>>& fill) {
  struct Piece {
    std::string text;
    bool is_last = false;
  };
  constexpr std::size_t piece_bytes = 256u << 10;
  const auto piece = std::make_shared<Piece>();
  elsewhere(
      [fill, piece] {
        while (!piece->is_last && piece->text.size() < piece_bytes) piece->is_last = !(*fill)(piece->text);
      },
      [this, type, fill, piece] {
        if (!outlet_ && piece->is_last) return answer({200, Json(), {}, std::move(piece->text), type});
        if (!outlet_) open_outlet(type);
        send_piece(Bytes::copy(piece->text),
                   [this, type, fill, is_last = piece->is_last] { is_last ? end_pieces() : pour_on(type, fill); });
      });
}

Bytes event_of(std::string_view name, const Json& data) {
  return Bytes::copy(fmt::format("event: {}\ndata: {}\n\n", name, to_json(data)));
}

}  // namespace braid
