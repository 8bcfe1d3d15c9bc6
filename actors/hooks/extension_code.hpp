// Braid, Apache-2.0.
//
// What one load of an extension has defined. It does not change afterwards; `braid extension reload` makes another.
#pragma once

#include <braid/extension.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace braid {

struct ActorCatalog;

struct ExtensionCode {
  std::string about;
  std::string origin;  ///< Its file, "compiled in" or "lua".
  std::string role;    ///< It has the permissions of this role, or all if there is none.
  bool fails_closed = false, goes_on_when_slow = false, takes_requests_of_all = false;
  std::uint32_t version = ext::kVersion;  ///< The version of the interface that it was built for.

  bool is_supervised = false;  ///< It restarts after a failure, instead of staying stopped.
  std::string dead_letter_topic;
  std::int64_t dead_letter_attempts = 0;

  struct Setting {
    std::string key, value, about;
  };
  std::vector<Setting> settings;
  struct Figure {
    Figure(std::string_view its_name, std::string_view help, bool counts)
        : what(its_name), about(help), is_counter(counts) {}
    std::string what, about;
    bool is_counter;
    ext::Metric value = 0;
  };
  std::deque<Figure> figures;

  std::function<void(ext::Host&)> on_each_loop, on_each_node;
  std::function<void(ext::Shard&)> at_each_shard;
  std::shared_ptr<const ActorCatalog> actors;  ///< If it is set, the shards run actors and not `at_each_shard`.
  std::size_t shards = 0;
  std::string assignor_name;
  std::function<void(ext::Assignment&)> assign;

  bool has_shards() const { return at_each_shard || actors; }
};

}  // namespace braid
