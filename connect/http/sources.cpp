// Braid, Apache-2.0.
//
// Bodies that become messages: the answers of a URL that is polled, and the calls of webhooks.
#include <openssl/crypto.h>
#include <openssl/hmac.h>

#include "config/units.hpp"
#include "connect/http/drivers.hpp"
#include "connect/http/endpoint.hpp"
#include "connect/http/templates.hpp"
#include "objects/names.hpp"

namespace braid::connect::http {
namespace {

constexpr Option kSplitOption{"split", Option::Kind::choice, "none",
                              "How a body is split: not at all, into lines, or into the elements of `list`.",
                              "none lines list"};
constexpr Option kListOption{"list", Option::Kind::pattern, "${payload}",
                             "The location of the JSON array in a body, such as `${payload.data}`."};
constexpr Option kKeyOption{"key", Option::Kind::pattern, "", "The key of each message."};
constexpr std::string_view kCursorMark = "$cursor";
/// Each has the call's path and headers, and a line may have two bytes.
constexpr std::size_t kMostItemsInBody = 100'000, kMostRepeatedBytes = 32 << 20;

std::vector<std::string> values_in(const Options& options, const Item& whole) {
  std::vector<std::string> values;
  if (options.text("split") == "none") return {*whole.value};
  if (options.text("split") == "lines") {
    for (const std::string_view line : formats::parts_of(*whole.value, "\r\n")) values.emplace_back(line);
    return values;
  }
  Json list = Pattern(options.text("list")).value(ItemView(whole));
  if (list.get<std::string>()) list = read_document(*list.get<std::string>());
  if (!list.get<Json::Array>())
    throw Refused("`list` is " + std::string(list.type_name()) + " there, not a JSON array");
  for (const Json& each : *list.get<Json::Array>()) values.push_back(to_json(each));
  return values;
}

/// Throws Refused.
std::vector<Item> items_in(const Options& options, const Item& whole) {
  std::vector<std::string> values = values_in(options, whole);
  std::size_t repeated_bytes = whole.topic.size();
  for (const auto& [name, value] : whole.headers) repeated_bytes += name.size() + value.size();
  if (values.size() > kMostItemsInBody || values.size() * repeated_bytes > kMostRepeatedBytes)
    throw Refused("it has too many messages");
  const Pattern key(options.text("key"));
  std::vector<Item> items;
  for (std::string& value : values) {
    items.push_back({.topic = whole.topic, .value = std::move(value), .headers = whole.headers});
    if (std::string text = key.text(ItemView(items.back())); !text.empty()) items.back().key = std::move(text);
  }
  return items;
}

Complaint check_split(const Options& options) {
  if (options.text("list") != kListOption.usual && options.text("split") != "list")
    return {{"list", "requires `split: list`"}};
  return {};
}

/// Its position is a cursor, and how many messages of that cursor's page are taken. So a last page that grows is read
/// on.
class PollSource final : public Source {
 public:
  PollSource(const Task& task, std::string_view position)
      : task_(task), options_(task.options), endpoint_(task), cursor_(options_.text("first_cursor")) {
    if (const std::size_t blank = position.find(' '); blank != position.npos && has_cursor()) {
      taken_ = static_cast<std::size_t>(parse_integer(position.substr(0, blank)).value_or(0));
      cursor_ = position.substr(blank + 1);
    }
    ask_for_page();
  }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override {
    if (!has_page_) {
      rest(task_, std::min<std::int64_t>(due_ms_ - steady_ms(), 200));
      if (steady_ms() < due_ms_) return {};
      ask_for_page();
    }
    Fetched fetched;
    for (std::size_t bytes = 0; taken_ < page_.size() && fetched.items.size() < most_items && bytes < most_bytes;
         ++taken_) {
      bytes += page_[taken_].value->size();
      fetched.items.push_back(std::move(page_[taken_]));
    }
    const bool turns = taken_ >= page_.size() && end_page();
    if (has_cursor() && (turns || !fetched.items.empty())) fetched.position = std::to_string(taken_) + ' ' + cursor_;
    return fetched;
  }

 private:
  bool has_cursor() const { return !options_.text("cursor").empty(); }
  bool leads_on() const { return !next_cursor_.empty() && next_cursor_ != cursor_; }

  void ask_for_page() try {
    HttpRequest request{"GET",
                        with_marks_replaced(options_.text("path"), kCursorMark, objects::percent_encoded(cursor_))};
    for (const auto& [name, value] : options_.below("headers")) request.headers.push_back(name + ": " + value);
    const Item whole{.topic = options_.text("name"),
                     .value = expect_done(endpoint_.ask(std::move(request))).body.str()};
    page_ = whole.value->empty() ? std::vector<Item>() : items_in(options_, whole);
    const bool is_of_last = options_.text("cursor_of") == "last";
    next_cursor_ = page_.empty() && is_of_last
                       ? ""
                       : Pattern(options_.text("cursor")).text(ItemView(is_of_last ? page_.back() : whole));
    if (has_cursor() && is_of_last && !page_.empty() && next_cursor_.empty())
      throw Refused("its last message has no cursor");
    if (next_cursor_.size() > 4000) throw Refused("its cursor is too long");
    // What was taken of a whole answer at this cursor did not lead on. One that does is another.
    if (options_.text("split") == "none" && leads_on()) taken_ = 0;
    has_page_ = true;
  } catch (const Refused& why) {
    throw Unavailable(std::string("its response cannot be used: ") + why.what());
  }

  /// True if there is another cursor now.
  bool end_page() {
    const bool turns = leads_on();
    due_ms_ = steady_ms() + (turns && !page_.empty() ? 0 : options_.number("interval"));
    if (turns) cursor_ = next_cursor_;
    if (turns || !has_cursor()) taken_ = 0;
    page_.clear();
    has_page_ = false;
    return turns;
  }

  const Task& task_;
  const Options& options_;
  Endpoint endpoint_;
  std::string cursor_, next_cursor_;
  std::vector<Item> page_;
  bool has_page_ = false;
  std::size_t taken_ = 0;
  std::int64_t due_ms_ = 0;
};

Complaint check_poll(const Options& options) {
  if (options.number("tasks") > 1) return {{"tasks", "a URL is polled by only one task"}};
  if (options.text("cursor").empty() != (options.text("path").find(kCursorMark) == std::string::npos))
    return {{"cursor", "must be used together with $cursor in `path`"}};
  if (const Complaint complaint = check_split(options)) return complaint;
  return Endpoint::check(options);
}

/// HMAC-SHA256 of the body, in hex (with "sha256=" before it, or without) or in base64.
bool is_signed(const Call& call, const std::string& header, const std::string& secret) {
  const auto given = call.headers.find(header);
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  if (given == call.headers.end() ||
      !HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
            reinterpret_cast<const unsigned char*>(call.body.data()), call.body.size(), digest, &size))
    return false;
  const std::string_view bytes(reinterpret_cast<const char*>(digest), size);
  for (const std::string& right : {objects::hex_of(bytes), "sha256=" + objects::hex_of(bytes), base64_of(bytes)})
    if (right.size() == given->second.size() && CRYPTO_memcmp(right.data(), given->second.data(), right.size()) == 0)
      return true;
  return false;
}

std::string in_small_letters(std::string_view text) {
  std::string small(text);
  for (char& c : small) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return small;
}

std::vector<Item> take_webhook(const Task& task, const Call& call) {
  const Options& options = task.options;
  const std::string& secret = options.text("signature.secret");
  if (!secret.empty() && !is_signed(call, in_small_letters(options.text("signature.header")), secret))
    throw Unproven("its signature is wrong or missing");
  Item whole{.topic = call.path.substr(call.path.empty() ? 0 : 1), .value = call.body};
  for (const std::string_view name : formats::parts_of(options.text("keep_headers"), " ,"))
    if (const auto header = call.headers.find(in_small_letters(name)); header != call.headers.end())
      whole.headers.emplace_back(*header);
  return items_in(options, whole);
}

}  // namespace

const Driver& poll_driver() {
  using enum Option::Kind;
  static constexpr Option kOwn[] = {
      {"url", text, nullptr, "The server's URL."},
      {"path", text, "", "The path after `url`. `$cursor` stands for the cursor."},
      {"headers.*", text, "", "The request headers."},
      {"interval",
       duration,
       "10s",
       "The time between requests while there is nothing new.",
       {},
       10,
       366LL * 86'400'000},
      {"cursor", pattern, "",
       "The cursor for the next request, such as `${payload.id}`. Empty: every response counts as new."},
      {"cursor_of", choice, "last", "Where the cursor is read: from the last message, or from the whole response.",
       "last answer"},
      {"first_cursor", text, "", "The cursor for the first request."},
      kSplitOption,
      kListOption,
      kKeyOption};
  static const std::vector<Option> options = Endpoint::options_with({std::begin(kOwn), std::end(kOwn)});
  static const Driver driver{.family = "HTTP",
                             .about = "A URL that is polled",
                             .options = options,
                             .open_source = [](const Task& task, std::string_view position) -> std::unique_ptr<Source> {
                               return std::make_unique<PollSource>(task, position);
                             },
                             .check = check_poll};
  return driver;
}

const Driver& webhook_driver() {
  using enum Option::Kind;
  static constexpr Option kOptions[] = {
      {"keep_headers", text, "", "The request headers to copy to the messages, in lowercase."},
      {"signature.secret", secret, "",
       "If set, a call must carry the HMAC-SHA256 of its body with this secret, in hex or base64."},
      {"signature.header", text, "X-Hub-Signature-256", "The header that carries the signature."},
      kSplitOption,
      kListOption,
      kKeyOption};
  static constexpr Driver kDriver{.family = "HTTP",
                                  .about = "Incoming webhooks",
                                  .options = kOptions,
                                  .check = check_split,
                                  .take_call = take_webhook};
  return kDriver;
}

}  // namespace braid::connect::http
