// Braid, Apache-2.0.
#include "actors/lua/actors.hpp"

// Not <lua.hpp>: it declares C linkage, and Debian 13's C++ build of Lua has C++ linkage.
#include <lauxlib.h>
#include <lua.h>

#include <braid/encoding.hpp>
#include <charconv>
#include <stdexcept>
#include <utility>

#include "actors/lua/values.hpp"

namespace braid::lua {
namespace {

/// What one handler sends lies outside of the sandbox's memory.
constexpr std::size_t kMostTurnBytes = 4 << 20, kEffectBytes = 64, kMostDeclarations = 256;

void set_text(lua_State* state, const char* name, std::string_view text) {
  push_text(state, text);
  lua_setfield(state, -2, name);
}

void set_integer(lua_State* state, const char* name, std::int64_t number) {
  lua_pushinteger(state, number);
  lua_setfield(state, -2, name);
}

void push_record(lua_State* state, const ext::Record& record) {
  lua_createtable(state, 0, 8);
  set_text(state, "topic", record.topic);
  if (record.has_key()) set_text(state, "key", record.key);
  if (record.has_value()) set_text(state, "value", record.value);
  set_integer(state, "time_ms", record.time_ms);
  set_integer(state, "partition", record.partition);
  set_integer(state, "offset", record.offset);
  lua_newtable(state);
  for (const ext::Header& each : record.headers) {
    push_text(state, each.name);
    push_text(state, each.value);
    lua_rawset(state, -3);
  }
  lua_setfield(state, -2, "headers");
}

int push_ticket(lua_State* state, ext::Ticket ticket) {
  push_text(state, std::to_string(ticket.due_ms) + '.' + std::to_string(ticket.number));
  return 1;
}

ext::Ticket ticket_at(lua_State* state, int place) {
  if (lua_isnoneornil(state, place)) return {};
  const std::string_view text = text_at(state, place);
  const char* const end = text.data() + text.size();
  ext::Ticket ticket;
  const char* const dot = std::from_chars(text.data(), end, ticket.due_ms).ptr;
  luaL_argcheck(state, dot != end && std::from_chars(dot + 1, end, ticket.number).ptr == end, place, "not a ticket");
  return ticket;
}

/// Pushes the handler. The functions that the broker has put into the table are none.
void push_handler(lua_State* state, int table, std::string_view name) {
  push_text(state, name);
  if (lua_rawget(state, table) != LUA_TFUNCTION || lua_iscfunction(state, -1))
    luaL_error(state, "the actor has no handler '%s'", std::string(name).c_str());
}

std::string_view own_handler_at(lua_State* state, int place) {
  const std::string_view name = text_at(state, place);
  push_handler(state, 1, name);
  lua_pop(state, 1);
  return name;
}

std::string option_in(lua_State* state, const char* name) {
  std::string text;
  if (lua_isnoneornil(state, 2)) return text;
  if (lua_getfield(state, 2, name) != LUA_TNIL) text = text_at(state, -1);
  lua_pop(state, 1);
  return text;
}

}  // namespace

class ScriptActors::Actor final : public ext::Activation {
 public:
  Actor(ScriptActors& script, const Type& type, std::string state)
      : script_(script), type_(type), state_(std::move(state)) {}

  void receive(ext::Turn& turn, const ext::Envelope& envelope, std::string& reply) override {
    script_.turn_ = &turn;
    script_.turn_bytes_ = 0;
    const auto error =
        script_.sandbox_.protect([&](lua_State* state) { script_.run_handler(state, type_, envelope, state_, reply); });
    script_.turn_ = nullptr;
    if (error) throw std::runtime_error(*error);
  }
  void save(std::string& state) const override { state += state_; }

 private:
  ScriptActors& script_;
  const Type& type_;
  std::string state_;  ///< It is empty for an empty table.
};

std::unique_ptr<ext::Activation> ScriptActors::activate(const Type& type, std::optional<std::string_view> state) {
  return std::make_unique<Actor>(*this, type, std::string(state.value_or("")));
}

void ScriptActors::run_handler(lua_State* state, const Type& type, const ext::Envelope& envelope,
                               std::string& actor_state, std::string& reply) {
  lua_rawgeti(state, LUA_REGISTRYINDEX, type.table);
  const int self = lua_gettop(state);
  set_text(state, "key", turn_->key());
  actor_state.empty() ? lua_newtable(state) : push_value(state, actor_state);
  lua_setfield(state, self, "state");
  push_handler(state, self, envelope.record ? "record" : envelope.name);
  lua_pushvalue(state, self);
  envelope.record ? push_record(state, *envelope.record) : push_value(state, envelope.payload);
  if (envelope.answer_status) {
    *envelope.answer_status ? lua_pushnil(state) : push_text(state, envelope.answer_status->text);
    push_ticket(state, envelope.ticket);
  }
  lua_call(state, envelope.answer_status ? 4 : 2, 1);
  write_value(state, -1, reply);
  if (lua_getfield(state, self, "state") != LUA_TTABLE) luaL_error(state, "self.state has to be a table");
  actor_state.clear();
  lua_pushnil(state);
  if (lua_next(state, -2) != 0) write_value(state, -3, actor_state);
}

// -- declarations -----------------------------------------------------------------------------------------------------

void ScriptActors::open(lua_State* state) {
  const luaL_Reg functions[] = {{"actor", declare_actor}, {"create_topic", declare_topic}, {}};
  lua_getglobal(state, "braid");
  lua_pushlightuserdata(state, this);
  luaL_setfuncs(state, functions, 1);
  lua_pop(state, 1);
}

ScriptActors& ScriptActors::of(lua_State* state) {
  return *static_cast<ScriptActors*>(lua_touserdata(state, lua_upvalueindex(1)));
}

int ScriptActors::declare_actor(lua_State* state) {
  ScriptActors& script = of(state);
  const std::string name(text_at(state, 1));
  if (!script.takes_declarations_) luaL_error(state, "actors are declared outside of functions");
  if (script.types_.contains(name)) luaL_error(state, "the actor '%s' is declared twice", name.c_str());
  if (script.types_.size() == kMostDeclarations) luaL_error(state, "too many types of actors are declared");
  lua_settop(state, 2);
  if (!lua_isnil(state, 2)) {
    luaL_checktype(state, 2, LUA_TTABLE);
    for (lua_pushnil(state); lua_next(state, 2) != 0; lua_pop(state, 1))
      if (lua_type(state, -2) != LUA_TSTRING || (text_at(state, -2) != "topic" && text_at(state, -2) != "filter"))
        luaL_error(state, "the options of an actor are topic and filter");
  }
  Type type{option_in(state, "topic"), option_in(state, "filter")};
  const luaL_Reg methods[] = {{"send", send},       {"ask", ask},       {"after", after},   {"cancel", cancel},
                              {"publish", publish}, {"append", append}, {"forget", forget}, {}};
  lua_newtable(state);
  lua_pushlightuserdata(state, &script);
  luaL_setfuncs(state, methods, 1);
  lua_pushvalue(state, -1);
  type.table = luaL_ref(state, LUA_REGISTRYINDEX);
  script.types_.emplace(name, std::move(type));
  return 1;
}

int ScriptActors::declare_topic(lua_State* state) {
  ScriptActors& script = of(state);
  if (!script.takes_declarations_) luaL_error(state, "topics are declared outside of functions");
  if (script.topics_.size() == kMostDeclarations) luaL_error(state, "too many topics are declared");
  const lua_Integer partitions = luaL_optinteger(state, 2, 1);
  luaL_argcheck(state, partitions >= 1 && partitions <= INT32_MAX, 2, "expected a number of partitions");
  script.topics_[std::string(text_at(state, 1))] = static_cast<std::int32_t>(partitions);
  return 0;
}

std::optional<std::string> ScriptActors::find_type_without_record_handler() {
  for (const auto& each : types_) {
    const Type& type = each.second;
    const auto look = [&type](lua_State* state) {
      lua_rawgeti(state, LUA_REGISTRYINDEX, type.table);
      push_handler(state, lua_gettop(state), "record");
    };
    if ((!type.topic.empty() || !type.filter.empty()) && sandbox_.protect(look)) return each.first;
  }
  return std::nullopt;
}

// -- what a handler does ----------------------------------------------------------------------------------------------

ext::Turn& ScriptActors::use_turn(lua_State* state, std::size_t bytes) {
  ScriptActors& script = of(state);
  if (!script.turn_) {
    luaL_error(state, "an actor is used outside of its handlers");
    __builtin_unreachable();  // Lua does not declare that it throws.
  }
  script.turn_bytes_ += kEffectBytes + script.turn_->key().size() + bytes;
  if (script.turn_bytes_ > kMostTurnBytes) luaL_error(state, "one handler sends more than 4 MiB");
  return *script.turn_;
}

ext::Addressed ScriptActors::address_arguments(lua_State* state, std::string& payload) {
  luaL_checktype(state, 1, LUA_TTABLE);
  const std::string_view type = text_at(state, 2), key = text_at(state, 3), name = text_at(state, 4);
  const auto found = of(state).types_.find(type);
  if (found == of(state).types_.end()) luaL_error(state, "there is no actor '%s'", lua_tostring(state, 2));
  write_value(state, 5, payload);
  lua_rawgeti(state, LUA_REGISTRYINDEX, found->second.table);
  push_handler(state, lua_gettop(state), name);
  lua_pop(state, 2);
  return {type, key, name, payload};
}

int ScriptActors::send(lua_State* state) {
  std::string payload;
  const ext::Addressed message = address_arguments(state, payload);
  use_turn(state, message.key.size() + payload.size()).send(message);
  return 0;
}

int ScriptActors::ask(lua_State* state) {
  std::string payload;
  const ext::Addressed question = address_arguments(state, payload);
  const lua_Integer deadline_ms = luaL_checkinteger(state, 6);
  const std::string_view answer_name = own_handler_at(state, 7);
  return push_ticket(state,
                     use_turn(state, question.key.size() + payload.size()).ask(question, answer_name, deadline_ms));
}

int ScriptActors::after(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  const lua_Integer delay_ms = luaL_checkinteger(state, 2);
  const std::string_view name = own_handler_at(state, 3);
  std::string payload;
  write_value(state, 4, payload);
  return push_ticket(state, use_turn(state, payload.size()).after(delay_ms, name, payload));
}

int ScriptActors::cancel(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  use_turn(state, 0).cancel(ticket_at(state, 2));
  return 0;
}

ext::Outgoing ScriptActors::outgoing(lua_State* state, int value_place) {
  luaL_checktype(state, 1, LUA_TTABLE);
  return {.topic = std::string(text_at(state, 2)), .value = std::string(text_at(state, value_place))};
}

int ScriptActors::publish(lua_State* state) {
  ext::Outgoing message = outgoing(state, 3);
  message.retain = lua_toboolean(state, 4) != 0;
  ext::Turn& turn = use_turn(state, message.topic.size() + message.value.size());
  turn.publish(std::move(message));
  return 0;
}

int ScriptActors::append(lua_State* state) {
  ext::Outgoing record = outgoing(state, 4);
  if (!lua_isnil(state, 3)) record.key = text_at(state, 3);
  ext::Turn& turn = use_turn(state, record.topic.size() + record.key.value_or("").size() + record.value.size());
  turn.append(std::move(record));
  return 0;
}

int ScriptActors::forget(lua_State* state) {
  use_turn(state, 0).forget();
  return 0;
}

}  // namespace braid::lua
