// Braid, Apache-2.0.
//
// Actors in Lua: `braid.actor` and what a handler can do. An actor's state is decoded for each message and encoded
// after it, so the sandbox's memory does not grow with the number of actors.
#pragma once

#include <braid/actor_interface.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/lua/sandbox.hpp"

namespace braid::lua {

class ScriptActors {
 public:
  struct Type {
    std::string topic, filter;
    int table = 0;  ///< The reference to its handlers in Lua's registry.
  };

  explicit ScriptActors(Sandbox& sandbox) : sandbox_(sandbox) {}

  /// Adds its functions to the table `braid`. The script declares its actors between these two calls.
  void open(lua_State* state);
  void close_declarations() { takes_declarations_ = false; }

  const std::map<std::string, Type, std::less<>>& types() const { return types_; }
  const std::map<std::string, std::int32_t>& topics() const { return topics_; }
  /// Returns the name of a type that has a feed but no function `record`.
  std::optional<std::string> find_type_without_record_handler();

  /// This object outlives the result.
  std::unique_ptr<ext::Activation> activate(const Type& type, std::optional<std::string_view> state);

 private:
  class Actor;

  void run_handler(lua_State* state, const Type& type, const ext::Envelope& envelope, std::string& actor_state,
                   std::string& reply);
  static ScriptActors& of(lua_State* state);
  /// It raises an error outside of a handler, and when the handler has done too much.
  static ext::Turn& use_turn(lua_State* state, std::size_t bytes);
  /// The arguments are the actor itself, a type, a key, the name of a handler and a message.
  static ext::Addressed address_arguments(lua_State* state, std::string& payload);
  static ext::Outgoing outgoing(lua_State* state, int value_place);

  static int declare_actor(lua_State* state);
  static int declare_topic(lua_State* state);
  static int send(lua_State* state);
  static int ask(lua_State* state);
  static int after(lua_State* state);
  static int cancel(lua_State* state);
  static int publish(lua_State* state);
  static int append(lua_State* state);
  static int forget(lua_State* state);

  Sandbox& sandbox_;
  std::map<std::string, Type, std::less<>> types_;
  std::map<std::string, std::int32_t> topics_;
  bool takes_declarations_ = true;
  ext::Turn* turn_ = nullptr;
  std::size_t turn_bytes_ = 0;
};

}  // namespace braid::lua
