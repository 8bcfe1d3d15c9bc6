// Braid, Apache-2.0.
//
// What the families share whose other side is a broker too: how it is reached, and items as records of clients/.
#pragma once

#include <functional>

#include "clients/record.hpp"
#include "clients/socket.hpp"
#include "connect/driver/pattern.hpp"

namespace braid::connect::peer {

using Mistake = std::optional<std::pair<std::string, std::string>>;

/// How long `fetch` waits for its first item.
inline constexpr std::int64_t kFetchWaitMs = 200;

/// `servers`, `user`, `password` and `tls.*`, then these.
std::vector<Option> options_with(std::initializer_list<std::span<const Option>> lists);
/// Of those first ones.
Mistake check_reach(const Options& options);
inline constexpr Option kMaxSize{
    "max_size", Option::Kind::size,
    "16MiB",    "The maximum message size. A sink dead-letters a larger message, and a source stops at it.",
    {},         1024,
    256 << 20};

/// The parts of a list, without the blanks around them.
std::vector<std::string> list_in(std::string_view text, char separator = ',');

/// The other broker has no such queue or exchange.
struct NotFound : Unavailable {
  using Unavailable::Unavailable;
};

/// Calls `open` with one of `servers` after the other, until it does not throw Unavailable. Needs `max_size`.
void open_any(const Task& task, const std::function<void(const clients::Endpoint&)>& open);

/// Nothing for an option that is empty.
std::optional<Pattern> pattern_if_given(const Options& options, std::string_view name);

/// The same at each try, and of no other item.
std::string identity_of(const Task& task, const Item& item);

/// `reasons`: by the index in the batch.
std::vector<Rejection> rejections_of(const std::map<std::size_t, std::string>& reasons);

/// Whether a header means something to another broker: not those in which we keep a message of AMQP as it came.
bool travels(std::string_view header);

/// Gathers what a source fetches.
class Gathered {
 public:
  Gathered(std::size_t most_items, std::size_t most_bytes) : most_items_(most_items), most_bytes_(most_bytes) {}
  void add(Item item);
  bool has_room() const { return items.size() < most_items_ && bytes_ < most_bytes_; }
  std::int64_t wait_ms() const { return items.empty() ? kFetchWaitMs : 0; }

  std::vector<Item> items;

 private:
  std::size_t most_items_, most_bytes_, bytes_ = 0;
};

/// All that a client of clients/ has at hand. `name` is the field by which the other side knows a record.
enum class Named : std::uint8_t { by_topic, by_key };
std::vector<Item> fetch_records(const std::function<void(std::int64_t, const clients::TakeRecord&)>& receive,
                                Named name, std::size_t most_items, std::size_t most_bytes);

/// A sink over a client of clients/. Nobody looks after its connection between batches, so it makes a new one when the
/// last was ended meanwhile, or may have been forgotten by a firewall.
class RecordSink : public Sink {
 public:
  std::vector<Rejection> write(std::span<const Item> items) final;

 protected:
  explicit RecordSink(const Task& task);
  /// Else the first batch does.
  void reopen();

  const Task& task_;
  bool drops_unroutable_ = false;

 private:
  virtual void open(const clients::Endpoint& endpoint) = 0;
  virtual void check_usable() = 0;
  /// Sets topic and key. May throw Refused.
  virtual void address(const ItemView& item, clients::Record& record) = 0;
  virtual clients::Refusals send(const clients::Records& records) = 0;
  virtual const clients::Sending& sending() const = 0;
  /// A connection that fails on the way refuses for now the first record that has no answer.
  clients::Refusals refusals_of(const clients::Records& records);
  clients::Record record_of(const Item& item);

  std::optional<std::int64_t> used_ms_;
};

}  // namespace braid::connect::peer
