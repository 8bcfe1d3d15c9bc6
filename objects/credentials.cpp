// Braid, Apache-2.0.
#include "objects/credentials.hpp"

#include <algorithm>
#include <ctime>
#include <string_view>
#include <utility>

#include "model/text_file.hpp"

namespace braid::objects {
namespace {

/// Files are read this often, and a failed or refused renewal is not repeated sooner.
constexpr std::int64_t kPauseMs = 1000;
constexpr std::size_t kMaxFileBytes = 64 << 10;

/// This clock goes on while a machine is suspended, as the lifetime of a credential does.
std::int64_t boot_time_ms() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1'000'000;
}

}  // namespace

StoreResult<std::string> read_credential_file(const StoreExtras& extras, const std::string& path) {
  if (extras.read_file) return extras.read_file(path);
  const auto content = read_text_file(path, kMaxFileBytes);
  std::string text = without_final_line_breaks(content.value_or(""));
  if (text.empty())
    return Unexpected{StoreError{"'" + path + "' cannot be read: " + (content ? "it is empty" : content.error())}};
  return text;
}

Credentials::Credentials(StoreSetting setting, Patience patience, StoreExtras extras, std::string azure_resource)
    : setting_(std::move(setting)),
      patience_(patience),
      extras_(std::move(extras)),
      azure_resource_(std::move(azure_resource)) {}

StoreResult<Credential> Credentials::read_keys() const {
  constexpr std::string_view kFile = "${file:";
  Credential keys{setting_.user, setting_.secret, setting_.session_token, {}, INT64_MAX / 4};
  for (std::string* const value : {&keys.user, &keys.secret, &keys.session_token}) {
    // A connector's references have been resolved already, and are resolved again when it reconnects.
    if (extras_.read_file || !value->starts_with(kFile) || !value->ends_with('}')) continue;
    auto text = read_credential_file(extras_, value->substr(kFile.size(), value->size() - kFile.size() - 1));
    if (!text) return Unexpected{text.error()};
    *value = std::move(*text);
  }
  return keys;
}

StoreResult<Credential> Credentials::get() {
  const auto is_valid = [this] { return current_ && boot_time_ms() < expires_ms_; };
  const auto known = [&]() -> StoreResult<Credential> {
    if (is_valid()) return *current_;
    return Unexpected{StoreError{"there are no credentials: " + last_error_.text}};
  };
  std::unique_lock renewal(renewal_mutex_, std::try_to_lock);
  std::unique_lock lock(mutex_);
  if (!renewal) {
    if (is_valid()) return *current_;
    lock.unlock();
    renewal.lock();
    lock.lock();
  }
  if (boot_time_ms() < renew_ms_) return known();

  lock.unlock();
  const bool has_keys = setting_.credentials == CredentialSource::keys;
  const std::int64_t began_ms = boot_time_ms();
  auto fresh = has_keys ? read_keys() : fetch_credential(setting_, patience_, extras_, azure_resource_);
  lock.lock();
  tried_ms_ = boot_time_ms();
  renew_ms_ = tried_ms_ + kPauseMs;
  last_error_ = fresh ? StoreError{"they have expired"} : fresh.error();
  if (!fresh) {
    // An endpoint that hangs must not hold up a request every second.
    if (is_valid()) renew_ms_ += std::min(4 * (tried_ms_ - began_ms), (expires_ms_ - tried_ms_) / 4);
    return known();
  }
  expires_ms_ = began_ms + fresh->lifetime_ms;
  if (!has_keys) renew_ms_ = std::max(renew_ms_, began_ms + fresh->lifetime_ms / 2);
  current_ = std::move(*fresh);
  return known();
}

void Credentials::note_refusal() {
  const std::lock_guard lock(mutex_);
  renew_ms_ = std::min(renew_ms_, tried_ms_ + kPauseMs);
}

}  // namespace braid::objects
