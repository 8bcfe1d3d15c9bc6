// Braid, Apache-2.0.
#include "connect/nats/connection.hpp"

#include <nats/nats.h>
#include <openssl/x509.h>

#include <algorithm>

#include "model/shared_library.hpp"

namespace braid::connect::over_nats {
namespace {

constexpr Option kOfConnection[] = {
    {"token", Option::Kind::secret, "", "A token to authenticate with, instead of a user and password."},
    {"credentials", Option::Kind::text, "", "A .creds file with a JWT and its seed, instead of a token or password."},
    peer::kMaxSize};

/// What the library holds for a subscription before it drops.
constexpr int kMostPendingMessages = 500'000, kMostPendingBytes = 128 << 20;

struct Library : SharedLibrary {
  // Each version has a name of its own.
  Library()
      : SharedLibrary({"libnats.so.3.4", "libnats.so.3.7", "libnats.so.3.8", "libnats.so.3.9", "libnats.so.3.10",
                       "libnats.so.3.11", "libnats.so"}) {}
  BRAID_SYMBOL(natsOptions_Create);
  BRAID_SYMBOL(natsOptions_Destroy);
  BRAID_SYMBOL(natsOptions_SetURL);
  BRAID_SYMBOL(natsOptions_SetName);
  BRAID_SYMBOL(natsOptions_SetTimeout);
  BRAID_SYMBOL(natsOptions_SetWriteDeadline);
  BRAID_SYMBOL(natsOptions_SetAllowReconnect);
  BRAID_SYMBOL(natsOptions_SetErrorHandler);
  BRAID_SYMBOL(natsOptions_SetUserInfo);
  BRAID_SYMBOL(natsOptions_SetToken);
  BRAID_SYMBOL(natsOptions_SetUserCredentialsFromFiles);
  BRAID_SYMBOL(natsOptions_SetSecure);
  BRAID_SYMBOL(natsOptions_LoadCATrustedCertificates);
  BRAID_SYMBOL(natsOptions_LoadCertificatesChain);
  BRAID_SYMBOL(natsConnection_Connect);
  BRAID_SYMBOL(natsConnection_Close);
  BRAID_SYMBOL(natsConnection_Destroy);
  BRAID_SYMBOL(natsConnection_GetMaxPayload);
  BRAID_SYMBOL(natsConnection_GetLastError);
  BRAID_SYMBOL(natsConnection_IsClosed);
  BRAID_SYMBOL(natsConnection_PublishMsg);
  BRAID_SYMBOL(natsConnection_FlushTimeout);
  BRAID_SYMBOL(natsConnection_SubscribeSync);
  BRAID_SYMBOL(natsConnection_QueueSubscribeSync);
  BRAID_SYMBOL(natsSubscription_Destroy);
  BRAID_SYMBOL(natsSubscription_NextMsg);
  BRAID_SYMBOL(natsSubscription_QueuedMsgs);
  BRAID_SYMBOL(natsSubscription_SetPendingLimits);
  BRAID_SYMBOL(natsInbox_Create);
  BRAID_SYMBOL(natsInbox_Destroy);
  BRAID_SYMBOL(natsMsg_Create);
  BRAID_SYMBOL(natsMsg_Destroy);
  BRAID_SYMBOL(natsMsg_GetSubject);
  BRAID_SYMBOL(natsMsg_GetReply);
  BRAID_SYMBOL(natsMsg_GetData);
  BRAID_SYMBOL(natsMsg_GetDataLength);
  BRAID_SYMBOL(natsMsgHeader_Add);
  BRAID_SYMBOL(natsMsgHeader_Keys);
  BRAID_SYMBOL(natsMsgHeader_Values);
  BRAID_SYMBOL(natsStatus_GetText);
  BRAID_SYMBOL(nats_GetLastError);
};

const Library& lib() {
  static const Library library;
  if (!library.is_whole()) throw Unavailable("libnats is not installed: Debian's package is libnats3.4");
  return library;
}

using OwnedMessage = std::unique_ptr<natsMsg, void (*)(natsMsg*)>;

Message message_of(natsMsg* from) {
  const char *const reply = lib().natsMsg_GetReply(from), *const data = lib().natsMsg_GetData(from);
  const auto size = static_cast<std::size_t>(lib().natsMsg_GetDataLength(from));
  Message message{{lib().natsMsg_GetSubject(from), {}, size == 0 ? std::string() : std::string(data, size)},
                  reply ? reply : ""};
  const char** names = nullptr;
  int count = 0;
  if (lib().natsMsgHeader_Keys(from, &names, &count) != NATS_OK) return message;
  for (const char* name : std::span(names, static_cast<std::size_t>(count))) {
    const char** values = nullptr;
    if (lib().natsMsgHeader_Values(from, name, &values, &count) != NATS_OK) continue;
    for (int i = 0; i < count; ++i) message.item.headers.emplace_back(name, values[i]);
    std::free(values);
  }
  std::free(names);
  return message;
}

}  // namespace

std::string Message::header(std::string_view name) const {
  for (const auto& each : item.headers)
    if (each.first == name) return each.second;
  return {};
}

Connection::Connection(const Task& task) : task_(task) {
  lib();
  peer::open_any(task, [this](const clients::Endpoint& endpoint) { open(endpoint); });
}

Connection::~Connection() {
  lib().natsConnection_Close(handle_.get());  // which waits for its reader
  for (const Subscription each : subscriptions_) lib().natsSubscription_Destroy(each);
}

void Connection::check(int status) const {
  if (status == NATS_OK) return;
  const char* said = nullptr;
  if (!handle_ || lib().natsConnection_GetLastError(handle_.get(), &said) == NATS_OK) said = "";
  if (!handle_) said = lib().nats_GetLastError(nullptr);
  const std::string what = status == NATS_TIMEOUT ? "does not answer" : lib().natsStatus_GetText(natsStatus(status));
  throw Unavailable(task_.options.text("servers") + ": " + what + (said && *said ? std::string(", ") + said : ""));
}

void Connection::open(const clients::Endpoint& endpoint) {
  natsOptions* to = nullptr;
  check(lib().natsOptions_Create(&to));
  const std::shared_ptr<natsOptions> owner(to, lib().natsOptions_Destroy);
  const std::string& token = task_.options.text("token");
  const std::string url = "nats://" + endpoint.text();
  check(lib().natsOptions_SetURL(to, url.c_str()));
  check(lib().natsOptions_SetName(to, ("braid-" + task_.options.text("name")).c_str()));
  check(lib().natsOptions_SetTimeout(to, endpoint.patience_ms));
  check(lib().natsOptions_SetWriteDeadline(to, endpoint.patience_ms));
  check(lib().natsOptions_SetAllowReconnect(to, false));
  // Else it prints. The same is the connection's last error.
  check(lib().natsOptions_SetErrorHandler(
      to, [](natsConnection*, natsSubscription*, natsStatus, void*) {}, nullptr));
  if (!endpoint.user.empty())
    check(lib().natsOptions_SetUserInfo(to, endpoint.user.c_str(), endpoint.password.c_str()));
  if (!token.empty()) check(lib().natsOptions_SetToken(to, token.c_str()));
  if (const std::string& file = task_.options.text("credentials"); !file.empty())
    check(lib().natsOptions_SetUserCredentialsFromFiles(to, file.c_str(), nullptr));
  if (endpoint.is_encrypted) check(lib().natsOptions_SetSecure(to, true));
  if (!endpoint.ca.empty()) check(lib().natsOptions_LoadCATrustedCertificates(to, endpoint.ca.c_str()));
  if (!endpoint.key.empty())
    check(lib().natsOptions_LoadCertificatesChain(to, endpoint.certificate.c_str(), endpoint.key.c_str()));
  natsConnection* made = nullptr;
  natsStatus status = lib().natsConnection_Connect(&made, to);
  // Older versions of libnats, such as Debian 12's, omit a signature whose first byte is zero. So the server rejects
  // one in 256 logins with valid credentials. Each connection signs another nonce.
  int retries = task_.options.text("credentials").empty() ? 0 : 3;
  while (status == NATS_CONNECTION_AUTH_FAILED && retries-- > 0) status = lib().natsConnection_Connect(&made, to);
  check(status);
  handle_.reset(made, lib().natsConnection_Destroy);
}

bool Connection::is_closed() const {
  return lib().natsConnection_IsClosed(handle_.get());
}

std::size_t Connection::most_bytes() const {
  return static_cast<std::size_t>(
      std::clamp<std::int64_t>(lib().natsConnection_GetMaxPayload(handle_.get()), 0, task_.options.number("max_size")));
}

void Connection::publish(const Item& item, const std::string& reply) {
  const std::string_view value = item.value ? std::string_view(*item.value) : "";
  natsMsg* made = nullptr;
  check(lib().natsMsg_Create(&made, item.topic.c_str(), reply.empty() ? nullptr : reply.c_str(), value.data(),
                             static_cast<int>(value.size())));
  const OwnedMessage message(made, lib().natsMsg_Destroy);
  for (const auto& [name, text] : item.headers) check(lib().natsMsgHeader_Add(made, name.c_str(), text.c_str()));
  check(lib().natsConnection_PublishMsg(handle_.get(), made));
}

void Connection::flush(std::int64_t patience_ms) {
  check(lib().natsConnection_FlushTimeout(handle_.get(), patience_ms));
  // What is not permitted is answered on the side, and the connection stays.
  const char* said = nullptr;
  check(lib().natsConnection_GetLastError(handle_.get(), &said));
}

void Connection::watch() {
  const std::int64_t patience_ms = task_.options.number("timeout");
  if (clients::steady_ms() - watched_ms_ < patience_ms / 4) return;
  flush(std::max<std::int64_t>(patience_ms * 2 / 3, 1));
  watched_ms_ = clients::steady_ms();
}

Connection::Subscription Connection::subscribe(const std::string& subject, const std::string& group) {
  natsSubscription* made = nullptr;
  check(group.empty() ? lib().natsConnection_SubscribeSync(&made, handle_.get(), subject.c_str())
                      : lib().natsConnection_QueueSubscribeSync(&made, handle_.get(), subject.c_str(), group.c_str()));
  subscriptions_.push_back(made);
  check(lib().natsSubscription_SetPendingLimits(made, kMostPendingMessages, kMostPendingBytes));
  return made;
}

std::string Connection::new_inbox() {
  natsInbox* made = nullptr;
  if (lib().natsInbox_Create(&made) != NATS_OK) throw std::bad_alloc();
  return std::shared_ptr<natsInbox>(made, lib().natsInbox_Destroy).get();
}

std::string Connection::new_reply() {
  if (!answers_) {
    inbox_ = new_inbox() + '.';
    answers_ = subscribe(inbox_ + '*');
  }
  return inbox_ + std::to_string(replies_++);
}

std::optional<Message> Connection::next(Subscription subscription, std::int64_t wait_ms) {
  natsMsg* got = nullptr;
  const natsStatus status = lib().natsSubscription_NextMsg(&got, subscription, wait_ms);
  if (status == NATS_TIMEOUT) return std::nullopt;
  if (status == NATS_NO_RESPONDERS) return Message{{{}, {}, "", {{"Status", "503"}}}, {}};
  check(status);
  const OwnedMessage owner(got, lib().natsMsg_Destroy);
  if (const int bytes = lib().natsMsg_GetDataLength(got); bytes > task_.options.number("max_size"))
    throw Unavailable("a message of " + std::to_string(bytes) + " bytes is too large");
  return message_of(got);
}

Message Connection::next_answer(Subscription subscription) {
  for (const std::int64_t until_ms = clients::steady_ms() + task_.options.number("timeout");;) {
    if (auto answer = next(subscription, 100)) return std::move(*answer);
    const char* said = nullptr;
    check(lib().natsConnection_GetLastError(handle_.get(), &said));
    if (clients::steady_ms() > until_ms || task_.is_ending) check(NATS_TIMEOUT);
  }
}

Json Connection::ask(const std::string& what, const Json& request) {
  const std::string reply = new_reply();
  publish({"$JS.API." + what, {}, request == Json() ? "" : to_json(request)}, reply);
  Message answer = next_answer(answers_);
  while (answer.status().empty() && answer.item.topic != reply) answer = next_answer(answers_);  // to an earlier one
  auto parsed = parse_json(*answer.item.value);
  if (!parsed) throw Unavailable("JetStream does not answer: is it enabled?");
  return std::move(*parsed);
}

std::int64_t number_in(const Json* object, std::string_view name) {
  const Json* const member = object ? object->find(name) : nullptr;
  return member && member->get<std::int64_t>() ? *member->get<std::int64_t>() : 0;
}

const Json& checked(const Json& answer, const std::string& about) {
  if (const Json* error = answer.find("error")) throw Unavailable(about + ": " + error->text("description"));
  return answer;
}

bool is_subject(std::string_view text, bool may_have_wildcards) {
  constexpr std::size_t most_bytes = 2048;  // a line of the protocol has 4096
  if (text.size() > most_bytes || std::any_of(text.begin(), text.end(), [](unsigned char c) { return c <= ' '; }))
    return false;
  const std::string tokens = '.' + std::string(text) + '.';
  const auto has = [&](const char* part) { return tokens.find(part) != std::string::npos; };
  return !has("..") && (may_have_wildcards || !(has(".*.") || has(".>.")));
}

bool is_name(std::string_view text) {
  return is_subject(text) && text.find_first_of(".*>/\\") == std::string_view::npos;
}

Driver with_library_check(Driver driver) {
  driver.check_node = [](const Options&) { lib(); };
  return driver;
}

std::vector<Option> options_with(std::span<const Option> own) {
  return peer::options_with({own, kOfConnection});
}

}  // namespace braid::connect::over_nats
