// Braid, Apache-2.0.
#include "runtime/uv/resolver.hpp"

#include <netdb.h>

#include <cstring>
#include <system_error>
#include <thread>

namespace braid {
namespace {

constexpr std::int64_t kStaleAfterMs = 500;
constexpr std::size_t kMostNames = 1024;

/// Blocks. 0, or one of `EAI_...`.
int find_addresses(const std::string& name, std::vector<sockaddr_storage>& addresses) {
  addrinfo hints{}, *first = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  if (const int error = ::getaddrinfo(name.c_str(), nullptr, &hints, &first)) return error;
  for (const addrinfo* each = first; each; each = each->ai_next)
    if (each->ai_family == AF_INET || each->ai_family == AF_INET6)
      std::memcpy(&addresses.emplace_back(), each->ai_addr, each->ai_addrlen);
  ::freeaddrinfo(first);
  return 0;
}

}  // namespace

void Resolver::resolve(const std::string& name, Resolved resolved) {
  if (names_.size() >= kMostNames) std::erase_if(names_, [](const auto& each) { return !each.second.is_looked_up; });
  Name& entry = names_[name];
  if (!entry.is_looked_up) look_up(name);
  entry.is_looked_up = true;
  entry.waiting.push_back(std::move(resolved));
  if (entry.waiting.size() == 1 && !entry.last.empty())
    entry.patience = loop_.after(kStaleAfterMs, [this, &entry] {
      entry.patience = {};
      tell(entry, {.addresses = entry.last, .is_stale = true});
    });
}

void Resolver::look_up(const std::string& name) try {
  std::thread([this, name, door = door_] {
    Answer answer;
    const int error = find_addresses(name, answer.addresses);
    const std::lock_guard lock(door->mutex);
    if (door->is_open) loop_.post([=, this] { take(name, error, answer); });
  }).detach();
} catch (const std::system_error&) {  // no thread is to be had
  loop_.post([this, name] { take(name, EAI_AGAIN, {}); });
}

void Resolver::take(const std::string& name, int error, Answer answer) {
  Name& entry = names_.at(name);
  entry.is_looked_up = false;
  loop_.cancel(std::exchange(entry.patience, {}));
  if (error != 0) answer.problem = ::gai_strerror(error);
  // That there is no such name is an answer too.
  if (error == 0 || error == EAI_NONAME || error == EAI_NODATA) {
    entry.last = answer.addresses;
  } else {
    answer.addresses = entry.last;
    answer.is_stale = !entry.last.empty();
  }
  tell(entry, answer);
}

void Resolver::tell(Name& entry, const Answer& answer) {
  for (const Resolved& resolved : std::exchange(entry.waiting, {})) resolved(answer);
}

void Resolver::shut_down() {
  names_.clear();
  const std::lock_guard lock(door_->mutex);
  door_->is_open = false;
}

}  // namespace braid
