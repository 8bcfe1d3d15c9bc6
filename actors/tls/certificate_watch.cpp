// Braid, Apache-2.0.
#include "actors/tls/certificate_watch.hpp"

#include <algorithm>
#include <ctime>
#include <limits>

#include "codecs/tls/engine.hpp"
#include "runtime/log.hpp"
#include "runtime/rounds.hpp"

namespace braid::tls {
namespace {

constexpr std::int64_t kDayS = 24 * 3600;

std::string date_of(std::time_t seconds) {
  std::tm parts{};
  char text[32];
  if (!::gmtime_r(&seconds, &parts)) return "an unknown date";
  return {text, std::strftime(text, sizeof text, "%Y-%m-%d %H:%M UTC", &parts)};
}

/// Empty while it holds.
std::string why_invalid(const Validity& validity, std::int64_t now_s) {
  if (now_s >= validity.until_s) return validity.what + " expired on " + date_of(validity.until_s);
  if (now_s < validity.from_s) return validity.what + " is not valid before " + date_of(validity.from_s);
  return {};
}

}  // namespace

CertificateWatch::CertificateWatch(Loop& loop, const TlsSettings& settings, LoopMetrics& metrics,
                                   std::shared_ptr<const LoadedFiles> first)
    : loop_(loop), settings_(settings), metrics_(metrics), in_use_(std::move(first)) {
  loop_.post([this] {
    look_later();
    warn_of_expiry();
  });
}

std::shared_ptr<const LoadedFiles> CertificateWatch::in_use() const {
  const std::lock_guard lock(mutex_);
  return in_use_;
}

void CertificateWatch::look_later() {
  loop_.after(until_next_round(loop_, settings_.reload_interval_ms), [this] {
    const auto look = std::make_shared<Look>();
    loop_.offload(
        [this, look, now_s = loop_.wall_clock().value / 1000] {
          *look = look_at_files(now_s);
          release_thread_state();
        },
        [this, look] {
          look_later();
          report(*look);
          warn_of_expiry();
        });
  });
}

CertificateWatch::Look CertificateWatch::look_at_files(std::int64_t now_s) {
  const auto old = in_use();
  const auto found = load_files(settings_, old);
  if (!found) return {false, found.error()};
  if (*found == old) return {};
  // Only what is new has to hold: one name's certificate that ran out must not keep a revocation from coming in force.
  const auto& known = old->context->validities();
  for (const Validity& each : (*found)->context->validities()) {
    auto why = why_invalid(each, now_s);
    if (!why.empty() && std::find(known.begin(), known.end(), each) == known.end()) return {false, std::move(why)};
  }
  const std::lock_guard lock(mutex_);
  in_use_ = *found;
  return {true, {}};
}

void CertificateWatch::report(const Look& look) {
  if (look.replaced) {
    ++metrics_.tls_reloads_done;
    next_warning_s_ = 0;
    log::info("tls", "the TLS files have changed; new connections use the new files");
  } else if (!look.refusal.empty()) {
    ++metrics_.tls_reloads_failed;
    if (look.refusal != last_refusal_) log::error("tls", "the old files stay in use: {}", look.refusal);
  }
  last_refusal_ = look.refusal;
}

void CertificateWatch::warn_of_expiry() {
  const std::int64_t now_s = loop_.wall_clock().value / 1000;
  if (now_s < next_warning_s_ && next_warning_s_ <= now_s + kDayS) return;  // further off: the clock was put back
  next_warning_s_ = now_s + kDayS;
  std::int64_t first_end_s = std::numeric_limits<std::int64_t>::max();
  const auto current = context();
  for (const Validity& each : current->validities()) {
    // A list often holds for less time than a certificate is warned of.
    const std::int64_t warn_from_s =
        each.until_s - (each.is_revocation_list ? kDayS : settings_.expiry_warning_ms / 1000);
    if (!each.is_revocation_list || now_s >= warn_from_s) first_end_s = std::min(first_end_s, each.until_s);
    if (const auto why = why_invalid(each, now_s); !why.empty())
      log::error("tls", "{}; handshakes that need it fail", why);
    else if (now_s >= warn_from_s)
      log::warning("tls", "{} expires on {}", each.what, date_of(each.until_s));
    for (const std::int64_t news_s : {warn_from_s, each.until_s})
      if (news_s > now_s) next_warning_s_ = std::min(next_warning_s_, news_s);
  }
  if (!current->validities().empty())
    metrics_.tls_expiry_s = static_cast<std::uint64_t>(std::max<std::int64_t>(first_end_s, 0));
}

}  // namespace braid::tls
