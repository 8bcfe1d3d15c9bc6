// Braid, Apache-2.0.
#include "actors/extensions/loader.hpp"

#include <dlfcn.h>
#include <fmt/format.h>

#include <braid/built_in.hpp>

#include "actors/extensions/actors/catalog.hpp"
#include "actors/lua/lua.hpp"
#include "config/federation_options.hpp"
#include "config/suggest.hpp"
#include "config/table.hpp"
#include "model/names.hpp"

namespace braid {
namespace {

constexpr std::size_t kMostShards = 256;

/// Complete before `main`.
std::vector<const ext::Entry*>& compiled_in() {
  static std::vector<const ext::Entry*> entries;
  return entries;
}

/// It is a part of the names of metrics, of a topic, and of variables.
bool is_plain_word(std::string_view name) {
  return !name.empty() && name.size() <= 64 &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
}

/// These are the extensions of connect/, and the one in which RocketMQ keeps its state.
bool runs_by_default(std::string_view name) {
  return is_built_in_extension(name) || name == "rocketmq_state";
}

ExtensionSettingsReader& settings_reader() {
  static ExtensionSettingsReader reader;
  return reader;
}

/// The system returns the library that it has already loaded under a path. So each reload spells the path differently.
std::string spell_path(const std::string& file, std::uint64_t reload) {
  const std::size_t name_at = file.rfind('/') + 1;
  // Without a slash the system would look among its libraries.
  std::string path = name_at == 0 ? "./" : file.substr(0, name_at);
  for (; reload != 0; reload /= 2) path += reload % 2 == 0 ? "./" : ".//";
  return path + file.substr(name_at);
}

Result<const ext::Entry*, std::string> open_file(const std::string& file, std::uint64_t reload) {
  void* const library = ::dlopen(spell_path(file, reload).c_str(), RTLD_NOW);
  if (!library) return Unexpected{fmt::format("cannot be loaded: {}", ::dlerror())};
  const auto find = reinterpret_cast<const ext::Entry* (*)()>(::dlsym(library, "braid_extension"));
  if (!find) return Unexpected{"is not an extension: it has no BRAID_EXTENSION"};
  const ext::Entry* const entry = find();
  if (entry->version == 0 || entry->version > ext::kVersion)
    return Unexpected{fmt::format(
        "was built for version {} of the interface, and this broker has {}: build it with this broker's extension.hpp",
        entry->version, ext::kVersion)};
  if (entry->layout != ext::Entry{}.layout)
    return Unexpected{"was built with another standard library than this broker, or in a debug mode of it"};
  return entry;
}

class Defining final : public ext::BuiltInDefinition {
 public:
  Defining(const Extension& extension, ExtensionCode& code, const Settings& settings,
           std::vector<SettingsMistake>& mistakes)
      : extension_(extension), code_(code), settings_(settings), mistakes_(mistakes) {
    for (const ExtensionValue& each : settings.extensions.values)
      if (each.extension == extension.name && !each.key.empty()) given_[each.key] = &each;
  }

  bool has(std::string_view key) const { return given_.contains(key); }
  /// Of the broker's, so the extension need not know of it.
  std::string take(std::string_view key) {
    asked_.emplace_back(key);
    return has(key) ? given_.find(key)->second->text : std::string();
  }
  std::optional<bool> fails_closed() {
    const std::string said = take("on_failure");
    if (!has("on_failure")) return std::nullopt;
    if (said != "pass" && said != "refuse") mistake("on_failure", "expected one of pass, refuse");
    return said == "refuse";
  }
  void read_supervision() {
    const std::string strategy = take("supervision");
    if (has("supervision") && strategy != "restart" && strategy != "stop")
      mistake("supervision", "expected one of restart, stop");
    code_.is_supervised = strategy != "stop";
    code_.dead_letter_topic = has("dead_letter_topic") ? take("dead_letter_topic") : extension_.name + "-dead-letters";
    asked_.emplace_back("dead_letter_topic");
    if (!is_valid_topic_name(code_.dead_letter_topic)) mistake("dead_letter_topic", "expected the name of a topic");
    code_.dead_letter_attempts = integer("dead_letter_attempts", 3, 1, 1000, {});
    code_.settings.pop_back();  // It is the broker's setting, and not the extension's.
  }
  void check_actors() {
    if (actors_ && code_.at_each_shard) mistake({}, "it has both actors and at_each_shard");
  }
  void refuse_unasked() {
    for (const auto& [key, value] : given_) {
      if (std::ranges::count(asked_, key) != 0) continue;
      const std::string near(nearest_name(key, {asked_.begin(), asked_.end()}));
      mistakes_.push_back({value->origin, fmt::format("unknown setting 'extensions.{}.{}'{}", extension_.name, key,
                                                      near.empty() ? "" : ", did you mean '" + near + "'?")});
    }
  }

  std::string_view name() const override { return extension_.name; }
  void describe(std::string about) override { code_.about = std::move(about); }

  std::string text(std::string_view key, std::string_view usual, std::string_view about) override {
    return std::get<std::string>(read(key, SettingKind::text, std::string(usual), about));
  }
  bool flag(std::string_view key, bool usual, std::string_view about) override {
    return std::get<bool>(read(key, SettingKind::boolean, usual, about));
  }
  std::int64_t integer(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                       std::string_view about) override {
    return std::get<std::int64_t>(read(key, SettingKind::integer, usual, about, least, most));
  }
  std::int64_t duration_ms(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                           std::string_view about) override {
    return std::get<std::int64_t>(read(key, SettingKind::duration, usual, about, least, most));
  }
  std::int64_t size_bytes(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                          std::string_view about) override {
    return std::get<std::int64_t>(read(key, SettingKind::size, usual, about, least, most));
  }
  void mistake(std::string_view key, std::string_view text) override {
    mistakes_.push_back({has(key) ? std::optional(given_.find(key)->second->origin) : std::nullopt,
                         fmt::format("extensions.{}{}{}: {}", extension_.name, key.empty() ? "" : ".", key, text)});
  }

  ext::Metric& counter(std::string_view what, std::string_view about) override { return figure(what, about, true); }
  ext::Metric& gauge(std::string_view what, std::string_view about) override { return figure(what, about, false); }

  void on_each_loop(std::function<void(ext::Host&)> start) override { set_once(code_.on_each_loop, start); }
  void on_each_node(std::function<void(ext::Host&)> start) override { set_once(code_.on_each_node, start); }
  void at_each_shard(std::size_t shards, std::function<void(ext::Shard&)> start) override {
    if (shards == 0 || shards > kMostShards) mistake({}, fmt::format("expected 1 to {} shards", kMostShards));
    code_.shards = shards;
    set_once(code_.at_each_shard, start);
  }
  void assignor(std::string name, std::function<void(ext::Assignment&)> assign) override {
    if (name == "uniform" || name == "range") mistake({}, "its assignor has the name of one of the broker's");
    code_.assignor_name = std::move(name);
    set_once(code_.assign, assign);
  }
  std::string data_directory() const override { return settings_.storage.path; }
  void fail_closed() override { code_.fails_closed = true; }
  void go_on_when_slow() override { code_.goes_on_when_slow = true; }
  void take_requests_of_all() override { code_.takes_requests_of_all = true; }
  Actors& actors() override {
    if (actors_) return *actors_;
    actors_.emplace(*this);
    code_.actors = actors_->catalog();
    code_.shards = static_cast<std::size_t>(
        integer("actor_shards", 4, 1, kMostShards, "The number of shards for its actors. The first start fixes it."));
    return *actors_;
  }

 private:
  SettingValue read(std::string_view key, SettingKind kind, SettingValue value, std::string_view about,
                    std::int64_t least = 0, std::int64_t most = 0) {
    Setting setting{};
    setting.kind = kind;
    setting.minimum = least;
    setting.maximum = most;
    const auto parsed = parse_setting(setting, take(key));
    const std::string reference = has(key) ? given_.find(key)->second->origin.reference : "";
    if (has(key) && parsed) value = *parsed;
    // What a reference stands for is never printed.
    if (has(key) && !parsed)
      mistake(key, reference.empty()
                       ? parsed.error()
                       : "expected " + expectation(setting) + ", which " + reference + " does not contain");
    code_.settings.push_back(
        {std::string(key), reference.empty() ? format_setting(setting, value) : reference, std::string(about)});
    return value;
  }

  ext::Metric& figure(std::string_view what, std::string_view about, bool counts) {
    if (!is_plain_word(what) || std::ranges::count(code_.figures, what, &ExtensionCode::Figure::what) != 0)
      mistake({},
              fmt::format(
                  "its metric '{}' is declared twice, or has characters other than lowercase letters, digits and '_'",
                  what));
    return code_.figures.emplace_back(what, about, counts).value;
  }

  template <class Function>
  void set_once(Function& place, Function& function) {
    if (place) mistake({}, "it registers two factories for the same place");
    place = std::move(function);
  }

  const Extension& extension_;
  ExtensionCode& code_;
  std::optional<ActorCatalogBuilder> actors_;
  const Settings& settings_;
  std::vector<SettingsMistake>& mistakes_;
  std::map<std::string, const ExtensionValue*, std::less<>> given_;  ///< the last of each
  std::vector<std::string> asked_;
};

class ExtensionLoader {
 public:
  explicit ExtensionLoader(const Settings& settings, std::uint64_t reload = 0) : settings_(settings), reload_(reload) {}

  Result<ExtensionList, std::vector<SettingsMistake>> load() {
    for (const std::string& each : settings_.extensions.load) is_plain_word(each) ? add(each, {}) : add_file(each);
    // Settings of a file that could not be loaded would only look like more mistakes.
    if (!mistakes_.empty()) return Unexpected{mistakes_};
    for (const ExtensionValue& each : settings_.extensions.values) add(each.extension, each.origin);
    if (const auto options = read_federation_options(settings_); !options) mistakes_.push_back(options.error());
    for (const ext::Entry* each : compiled_in())
      if (settings_.extensions.loads_built_ins && runs_by_default(each->name)) add(each->name, {});
    if (std::ranges::count_if(loaded_, [](const auto& each) { return each->code().assign != nullptr; }) > 1)
      mistakes_.push_back({{}, "extensions: more than one has an assignor"});
    for (const NamedListener& each : settings_.more_listeners)
      if (each.protocol == ListenerProtocol::extension && !is_loaded(each.name))
        mistakes_.push_back({{}, "listeners.more: '" + each.name + "' is for an extension, and none has that name"});
    if (!mistakes_.empty()) return Unexpected{mistakes_};
    return loaded_;
  }

 private:
  bool is_loaded(std::string_view name) const {
    return std::ranges::any_of(loaded_, [&](const auto& each) { return each->name == name; });
  }

  void add_file(const std::string& file) {
    const auto entry = open_file(file, reload_);
    if (!entry) return mistakes_.push_back({{}, fmt::format("extensions: '{}' {}", file, entry.error())});
    if (is_loaded((*entry)->name) || is_federation_section((*entry)->name))
      return mistakes_.push_back(
          {{}, fmt::format("extensions: '{}' is the second that is called {}", file, (*entry)->name)});
    add((*entry)->name, {}, *entry, file);
  }

  void add(const std::string& name, const std::optional<SettingOrigin>& named_at, const ext::Entry* entry = nullptr,
           const std::string& file = {}) {
    if (is_loaded(name) || (!entry && is_federation_section(name))) return;
    Extension& extension = *loaded_.emplace_back(std::make_shared<Extension>());
    extension.name = name;
    const auto code = std::make_shared<ExtensionCode>();
    extension.install(code);
    code->origin = file;
    Defining it(extension, *code, settings_, mistakes_);
    if (!is_plain_word(name)) return it.mistake({}, "a name must be 1 to 64 lowercase letters, digits and '_'");
    const bool is_lua = !entry && it.has("lua");
    if (!entry && !is_lua && !(entry = find_entry(*code, it, named_at))) return;
    code->role = it.take("role");
    const std::optional<bool> fails_closed = it.fails_closed();
    if (is_lua) code->origin = "lua";
    if (entry) code->version = entry->version;
    extension.is_built_in = runs_by_default(name) && std::ranges::count(compiled_in(), entry) != 0;
    if (extension.is_built_in)
      extension.is_disabled = !it.flag("enabled", true, "If false, nothing of it runs, not even what is stored.");
    else
      it.read_supervision();
    const auto define = [&] {
      is_lua ? define_lua(it, it.take("lua"), fails_closed.value_or(true)) : entry->define(it);
    };
    extension.attempt(define) ? it.refuse_unasked() : it.mistake({}, extension.why_stopped());
    it.check_actors();
    // Any hook may guard something. The broker's own extensions say whether theirs do.
    code->fails_closed = fails_closed.value_or(code->fails_closed || !extension.is_built_in);
  }

  const ext::Entry* find_entry(ExtensionCode& code, Defining& it, const std::optional<SettingOrigin>& named_at) {
    if (it.has("file")) {
      const auto entry = open_file(code.origin = it.take("file"), reload_);
      if (!entry) it.mistake("file", fmt::format("'{}' {}", code.origin, entry.error()));
      return entry.value_or(nullptr);
    }
    code.origin = "compiled in";
    for (const ext::Entry* each : compiled_in())
      if (each->name == it.name()) return each;
    mistakes_.push_back({named_at, fmt::format("extensions.{}: none of that name is loaded or compiled in; expected "
                                               "'file' or 'lua' below it, or --extension FILE",
                                               it.name())});
    return nullptr;
  }

  const Settings& settings_;
  const std::uint64_t reload_;
  ExtensionList loaded_;
  std::vector<SettingsMistake> mistakes_;
};

}  // namespace

Result<ExtensionList, std::vector<SettingsMistake>> load_extensions(const Settings& settings) {
  return ExtensionLoader(settings).load();
}

void set_extension_settings_reader(ExtensionSettingsReader reader) {
  settings_reader() = std::move(reader);
}

Result<std::shared_ptr<const ExtensionCode>, std::string> load_extension_again(Settings settings,
                                                                               const Extension& running) {
  static std::atomic<std::uint64_t> reloads = 0;
  if (settings_reader()) {
    auto current = settings_reader()();
    if (!current) return Unexpected{format_mistake(current.error().front())};
    settings.extensions = std::move(*current);
  }
  settings.more_listeners.clear();
  settings.extensions.loads_built_ins = false;
  std::erase_if(settings.extensions.values, [&](const ExtensionValue& it) { return it.extension != running.name; });
  std::erase_if(settings.extensions.load,
                [&](const std::string& it) { return it != running.name && it != running.code().origin; });
  const auto loaded = ExtensionLoader(settings, ++reloads).load();
  if (!loaded) return Unexpected{format_mistake(loaded.error().front())};
  const auto found = std::ranges::find(*loaded, running.name, &Extension::name);
  if (found == loaded->end()) return Unexpected{std::string("the settings do not name it any more")};
  const ExtensionCode& code = (*found)->code();
  if (code.assignor_name != running.code().assignor_name || !code.assign != !running.code().assign)
    return Unexpected{std::string("adding, renaming or removing an assignor needs a restart of the node")};
  return (*found)->share_code();
}

}  // namespace braid

extern "C" bool braid_compile_in(const braid::ext::Entry* entry) {
  braid::compiled_in().push_back(entry);
  return true;
}
