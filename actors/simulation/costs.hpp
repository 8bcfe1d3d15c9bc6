// Braid, Apache-2.0.
//
// Counts what the nodes of a simulation send to each other and how many handlers they run, for `./dev bench scale`.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "actors/simulation/stage.hpp"
#include "config/json.hpp"

namespace braid::simulation {

class Costs {
 public:
  /// It counts from now on, until it is destroyed.
  explicit Costs(Stage& stage);
  Costs(const Costs&) = delete;
  Costs& operator=(const Costs&) = delete;
  ~Costs();

  /// docs/reference/simulation.md describes the fields.
  Json to_json() const;

 private:
  struct Counts {
    std::int64_t messages = 0, bytes = 0, handler_calls = 0;
  };

  void count_write(const std::string& from, const std::string& to, const Bytes& bytes);
  void count_message(const std::string& from, const std::string& kind, std::size_t bytes);
  void count_handler(const std::string& node, std::string_view name);

  Stage& stage_;
  const std::int64_t began_ms_, received_before_;
  std::map<std::string, Counts> by_node_, by_kind_;
  std::map<std::string, std::int64_t, std::less<>> handlers_;
};

}  // namespace braid::simulation
