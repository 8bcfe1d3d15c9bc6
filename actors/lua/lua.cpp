// Braid, Apache-2.0.
#include "actors/lua/lua.hpp"

// Not <lua.hpp>: it declares C linkage, and Debian 13's C++ build of Lua has C++ linkage.
#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>

#include <stdexcept>

#include <braid/built_in.hpp>
#include "actors/lua/actors.hpp"
#include "actors/lua/sandbox.hpp"

namespace braid::lua {
namespace {

constexpr const char* kEventNames[] = {"connected",     "disconnected",  "subscribed",  "topic_created",
                                       "topic_deleted", "group_changed", "unsubscribed"};
/// Of one call: they lie outside of the sandbox's memory.
constexpr std::size_t kMostHeaderChanges = 64, kMostPublishes = 16;

/// The script on one loop.
class Script {
 public:
  /// Without a host it is only looked at.
  Script(Sandbox::Limits limits, ext::Host* host)
      : host_(host), sandbox_(limits, [host] { return host ? host->now_us() : 0; }) {}

  std::optional<std::string> load(const std::string& text) {
    auto error = sandbox_.protect([&](lua_State* state) {
      *static_cast<Script**>(lua_getextraspace(state)) = this;
      Sandbox::open_library(state, host_ ? host_->random() : 0);
      open_broker(state);
      actors_.open(state);
      if (luaL_loadbufferx(state, text.data(), text.size(), "=line", "t") != LUA_OK) lua_error(state);
      lua_call(state, 0, 0);
    });
    actors_.close_declarations();
    return error;
  }
  ScriptActors& actors() { return actors_; }
  /// In the script of a shard, `braid.publish` would not be part of the actor's transaction.
  void forbid_publishing() { may_publish_ = false; }
  bool has(const char* function) {
    bool is_there = false;
    sandbox_.protect([&](lua_State* state) { is_there = lua_getglobal(state, function) == LUA_TFUNCTION; });
    return is_there;
  }

  std::optional<std::string> judge(const char* function, ext::Message& message, bool is_storing,
                                   ext::Verdict& verdict) {
    message_ = &message;
    is_storing_ = is_storing;
    header_changes_ = publishes_ = 0;
    const auto error = sandbox_.protect([function, &verdict](lua_State* state) {
      static constexpr const char* words[] = {"pass", "drop", "refuse", nullptr};
      lua_getglobal(state, function);
      lua_getfield(state, LUA_REGISTRYINDEX, "the message");
      lua_call(state, 1, 1);
      verdict = static_cast<ext::Verdict>(luaL_checkoption(state, -1, "pass", words));
    });
    message_ = nullptr;
    return error;
  }

  std::optional<std::string> tell(const ext::Event& event) {
    publishes_ = 0;
    return sandbox_.protect([&event](lua_State* state) {
      lua_getglobal(state, "on_event");
      lua_newtable(state);
      const auto set = [state](const char* name, std::string_view text) {
        push_text(state, text);
        lua_setfield(state, -2, name);
      };
      set("kind", kEventNames[static_cast<std::size_t>(event.kind)]);
      set("name", event.name);
      set("state", event.state);
      for (const char* name : {"protocol", "client_id", "user", "tenant", "address"})
        if (event.client) set(name, *of_client(*event.client, name));
      lua_call(state, 1, 0);
    });
  }

 private:
  static Script& of(lua_State* state) { return **static_cast<Script**>(lua_getextraspace(state)); }
  static ext::Message& message_of(lua_State* state) {
    if (!of(state).message_) luaL_error(state, "a message is used outside of its function");
    return *of(state).message_;
  }
  static ext::Host& host_of(lua_State* state) {
    if (!of(state).host_) luaL_error(state, "the broker is used outside of a function");
    return *of(state).host_;
  }

  static std::optional<std::string_view> of_client(const ext::Client& client, std::string_view name) {
    if (name == "protocol") return client.protocol();
    if (name == "client_id") return client.id();
    if (name == "user") return client.user();
    if (name == "tenant") return client.tenant();
    if (name == "address") return client.address();
    return std::nullopt;
  }
  static std::optional<std::string_view> of_message(const ext::Message& message, std::string_view name) {
    if (name == "topic") return message.topic();
    if (name == "name") return message.name();
    if (name == "value") return message.value();
    if (name == "key") return message.key();
    if (name == "exchange") return message.exchange();
    if (name == "queue") return message.queue();
    return of_client(message.client(), name);
  }

  static int get_field(lua_State* state) {
    if (const auto text = of_message(message_of(state), text_at(state, 2))) return push_text(state, *text), 1;
    if (text_at(state, 2) == "size") return lua_pushinteger(state, std::ssize(message_of(state).value())), 1;
    if (text_at(state, 2) == "is_will") return lua_pushboolean(state, message_of(state).is_will()), 1;
    if (lua_getfield(state, lua_upvalueindex(1), lua_tostring(state, 2)) == LUA_TNIL)
      luaL_error(state, "a message has no '%s'", lua_tostring(state, 2));
    return 1;
  }
  static int set_field(lua_State* state) {
    const std::string_view name = text_at(state, 2);
    if (name == "value") return message_of(state).set_value(std::string(text_at(state, 3))), 0;
    if (name != "topic" || !of(state).is_storing_)
      luaL_error(state, "'%s' of a message cannot be changed here", name.data());
    return message_of(state).set_topic(std::string(text_at(state, 3))), 0;
  }
  static int get_header(lua_State* state) {
    const auto value = message_of(state).header(text_at(state, 2));
    return value ? push_text(state, *value) : lua_pushnil(state), 1;
  }
  static int set_header(lua_State* state) {
    if (++of(state).header_changes_ > kMostHeaderChanges) luaL_error(state, "too many headers are changed");
    const auto value = lua_isnoneornil(state, 3) ? std::nullopt : std::optional<std::string>(text_at(state, 3));
    return message_of(state).set_header(std::string(text_at(state, 2)), value), 0;
  }
  static int is_under(lua_State* state) {
    return lua_pushboolean(state, message_of(state).is_under(text_at(state, 2))), 1;
  }
  static int has_role(lua_State* state) {
    return lua_pushboolean(state, message_of(state).client().has_role(text_at(state, 2))), 1;
  }
  static int publish(lua_State* state) {
    if (!of(state).may_publish_) luaL_error(state, "an actor publishes with self:publish");
    if (++of(state).publishes_ > kMostPublishes) luaL_error(state, "too many messages are published");
    return host_of(state).publish({.topic = std::string(text_at(state, 1)), .value = std::string(text_at(state, 2))}),
           0;
  }
  static int write_log(lua_State* state) { return host_of(state).log(text_at(state, 1).substr(0, 1000)), 0; }
  static int time_ms(lua_State* state) { return lua_pushinteger(state, host_of(state).time_ms()), 1; }

  /// One object stands for whichever message is being looked at.
  static void open_broker(lua_State* state) {
    const luaL_Reg of_broker[] = {{"publish", publish}, {"log", write_log}, {"time_ms", time_ms}, {}};
    const luaL_Reg methods[] = {
        {"header", get_header}, {"set_header", set_header}, {"is_under", is_under}, {"has_role", has_role}, {}};
    lua_getglobal(state, "braid");
    luaL_setfuncs(state, of_broker, 0);
    lua_newuserdatauv(state, 0, 0);
    lua_newtable(state);
    lua_newtable(state);
    luaL_setfuncs(state, methods, 0);
    lua_pushcclosure(state, get_field, 1);
    lua_setfield(state, -2, "__index");
    lua_pushcfunction(state, set_field);
    lua_setfield(state, -2, "__newindex");
    lua_setmetatable(state, -2);
    lua_setfield(state, LUA_REGISTRYINDEX, "the message");
  }

  ext::Host* const host_;
  Sandbox sandbox_;
  ScriptActors actors_{sandbox_};
  ext::Message* message_ = nullptr;
  bool is_storing_ = false, may_publish_ = true;
  std::size_t header_changes_ = 0, publishes_ = 0;
};

/// Each type has its own copy of the script on each shard.
void define_actors(ext::Definition& it, ScriptActors& declared, const std::string& text, Sandbox::Limits limits) {
  if (const auto name = declared.find_type_without_record_handler())
    return it.mistake("lua", "the actor " + *name + " has a feed, and so needs a function record");
  for (const auto& [name, type] : declared.types()) {
    it.actors().add_type(name, [=, name = name](ext::Host& shard) -> ext::Definition::Actors::Activate {
      auto& script = shard.keep<Script>(limits, &shard);
      script.forbid_publishing();
      if (const auto error = script.load(text)) throw std::runtime_error(*error);
      return [&actors = script.actors(), &own = script.actors().types().at(name)](
                 std::optional<std::string_view> state) { return actors.activate(own, state); };
    });
    if (!type.topic.empty()) it.actors().feed_from_topic(name, type.topic);
    if (!type.filter.empty()) it.actors().feed_from_filter(name, type.filter);
  }
  for (const auto& [name, partitions] : declared.topics()) it.actors().create_topic(name, partitions);
}

}  // namespace
}  // namespace braid::lua

namespace braid {

void define_lua(ext::Definition& it, const std::string& text, bool fails_closed) {
  const lua::Sandbox::Limits limits{
      it.size_bytes("lua_memory", 16 << 20, 256 << 10, 1 << 30, "The script's memory limit on each event loop."),
      it.integer("lua_instructions", 100'000, 1000, 10'000'000, "The instruction limit of each call.")};
  ext::Metric& errors = it.counter("errors", "Calls that failed or exceeded a limit.");
  // The sandbox ends a long call. Stopping the script for it would let one publisher stop it for everybody.
  it.go_on_when_slow();
  lua::Script trial(limits, nullptr);
  if (const auto error = trial.load(text)) return it.mistake("lua", *error);
  const bool has_actors = !trial.actors().types().empty();
  if (has_actors || !trial.actors().topics().empty()) lua::define_actors(it, trial.actors(), text, limits);
  if (!trial.has("before_store") && !trial.has("before_delivery") && !trial.has("on_event")) {
    if (!has_actors) it.mistake("lua", "expected a function before_store, before_delivery or on_event, or an actor");
    return;
  }

  it.on_each_loop([=, &errors](ext::Host& host) {
    auto& script = host.keep<lua::Script>(limits, &host);
    if (const auto error = script.load(text)) throw std::runtime_error(*error);
    const auto has_failed = [&host, &errors](const std::optional<std::string>& error) {
      if (error) ++errors, host.warn(*error);
      return error.has_value();
    };
    const auto hook = [&](const char* function, bool is_storing) {
      return [=, &script](ext::Message& message) {
        ext::Verdict verdict = ext::Verdict::pass;
        const bool failed = has_failed(script.judge(function, message, is_storing, verdict));
        if (!failed || !fails_closed) return verdict;
        ext::BuiltInMessage::of(message).note_failure();
        return ext::Verdict::refuse;
      };
    };
    if (script.has("before_store")) host.before_store(hook("before_store", true));
    if (script.has("before_delivery")) host.before_delivery(hook("before_delivery", false));
    if (script.has("on_event"))
      host.on_event([&script, has_failed](const ext::Event& event) { has_failed(script.tell(event)); });
  });
}

}  // namespace braid
