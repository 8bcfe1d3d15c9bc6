// Braid, Apache-2.0.
//
// A limit for each device: `burst` messages at once, and `rate` in each `per` from then on. A device is a name, not a
// connection: it gains nothing by reconnecting, or by connecting several times, to whichever loops.
//
//   braid serve --extension rate_limit.so --set extensions.rate_limit.rate=5
//   curl 127.0.0.1:8080/ext/rate_limit
//
// Who can choose a new id, or has MQTT make one, is held only `by: user` or `by: address`. A will counts as a message.
// Of Kafka a refusal takes the whole batch, so one of more than `burst` records never passes: there `drop` is kinder.
#include <braid/extension.hpp>
#include <list>
#include <map>
#include <mutex>

using namespace braid::ext;

namespace {

/// An id is whatever the client says: it may be long, or have line ends.
std::string tamed(std::string_view said) {
  std::string name(said.substr(0, 64));
  for (char& each : name)
    if (static_cast<unsigned char>(each) < ' ') each = '?';
  return name == said ? name : name + "~" + std::to_string(std::hash<std::string_view>()(said));
}

/// With the user in it nobody can use up what is another's by taking that one's id.
std::string name_of(const Client& client, std::string_view by) {
  if (by == "address") return std::string(client.address());
  const std::string user = tamed(client.tenant()) + '\t' + tamed(client.user());
  return by == "user" ? user : user + '\t' + tamed(client.id());
}

/// A bucket of tokens for each of the devices that were heard last. All loops of a node share it.
class Buckets {
 public:
  Buckets(std::int64_t cost_us, std::int64_t burst, std::size_t most, Metric& known)
      : cost_us_(cost_us), burst_(burst), most_(most), known_(known) {}

  bool take(const std::string& name, std::int64_t now_us) {
    const std::lock_guard lock(mutex_);
    Device& device = heard(name);
    if (device.full_at_us - now_us > (burst_ - 1) * cost_us_) {
      ++device.excess;
      return false;
    }
    if (device.full_at_us <= now_us) device = {.name = name, .full_at_us = now_us};
    device.full_at_us += cost_us_;
    return true;
  }

  /// A line for each that has lost messages since its bucket was last full: how many, and its name. All hooks wait for
  /// this, so it looks only at those that were heard last.
  std::string over(std::int64_t now_us) {
    const std::lock_guard lock(mutex_);
    std::string lines;
    int left = 10'000;
    for (const Device& device : recent_) {
      if (left-- == 0) break;
      if (device.excess > 0 && device.full_at_us > now_us)
        lines += std::to_string(device.excess) + '\t' + device.name + '\n';
    }
    return lines;
  }

 private:
  struct Device {
    std::string name;
    std::int64_t full_at_us = 0;  ///< each message puts it off by its cost, so nothing has to refill the bucket
    std::int64_t excess = 0;
  };

  /// Who has been silent longest makes room, and has a full bucket when it comes back. One that floods is not silent.
  Device& heard(const std::string& name) {
    if (const auto found = by_name_.find(name); found != by_name_.end()) {
      recent_.splice(recent_.begin(), recent_, found->second);
      return recent_.front();
    }
    if (recent_.size() == most_) {
      by_name_.erase(recent_.back().name);
      recent_.pop_back();
    }
    recent_.push_front({.name = name});
    by_name_[name] = recent_.begin();
    known_ = static_cast<std::int64_t>(recent_.size());
    return recent_.front();
  }

  const std::int64_t cost_us_, burst_;
  const std::size_t most_;
  Metric& known_;
  std::mutex mutex_;
  std::list<Device> recent_;
  std::map<std::string, std::list<Device>::iterator> by_name_;
};

}  // namespace

BRAID_EXTENSION(rate_limit, Definition& it) {
  it.describe("Limits the messages of each device");
  const std::int64_t rate = it.integer("rate", 10, 1, 1'000'000, "Messages that a device may publish in each `per`.");
  const std::int64_t per_ms = it.duration_ms("per", 1000, 1000, 86'400'000, "The time that the rate is of.");
  const std::int64_t burst = it.integer("burst", 100, 1, 1'000'000, "Messages that it may publish at once.");
  const std::int64_t most = it.integer("devices", 10'000, 1, 1'000'000, "How many are remembered.");
  const std::string by = it.text("by", "id", "What a device is: a user's client `id`, a `user`, or an `address`.");
  if (by != "id" && by != "user" && by != "address") it.mistake("by", "expected id, user or address");
  const std::string excess = it.text("excess", "refuse", "What becomes of the others: refuse or drop.");
  if (excess != "refuse" && excess != "drop") it.mistake("excess", "expected refuse or drop");
  const Verdict verdict = excess == "drop" ? Verdict::drop : Verdict::refuse;
  Metric& limited = it.counter("limited", "Messages that were over the limit.");
  Metric& known = it.gauge("devices", "Devices that it remembers.");
  const auto buckets = std::make_shared<Buckets>(per_ms * 1000 / rate, burst, most, known);

  it.on_each_loop([=, &limited](Host& host) {
    host.before_store([=, &limited, &host](Message& message) {
      if (buckets->take(name_of(message.client(), by), host.now_us())) return Verdict::pass;
      ++limited;
      return verdict;
    });
  });
  it.on_each_node([buckets](Host& host) {
    host.on_request([buckets, &host](const Request& request, auto respond) {
      if (request.method != "GET") return respond({.status = 405, .body = "only GET\n"});
      respond({.status = 200, .body = buckets->over(host.now_us())});
    });
  });
}
