// Braid, Apache-2.0.
#include "actors/extensions/loader.hpp"

#include <dlfcn.h>
#include <fmt/format.h>

#include <braid/built_in.hpp>

#include "actors/lua/lua.hpp"
#include "config/suggest.hpp"
#include "config/table.hpp"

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

/// These are the extensions of connect/, and those in which links and RocketMQ keep their state.
bool runs_by_default(std::string_view name) {
  return is_built_in_extension(name) || name == "links" || name == "rocketmq_state";
}

Result<const ext::Entry*, std::string> open_file(const std::string& file) {
  // Without a slash the system would look among its libraries.
  void* const library = ::dlopen((file.find('/') == std::string::npos ? "./" + file : file).c_str(), RTLD_NOW);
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
  Defining(Extension& extension, const Settings& settings, std::vector<SettingsMistake>& mistakes)
      : extension_(extension), settings_(settings), mistakes_(mistakes) {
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
  void refuse_unasked() {
    for (const auto& [key, value] : given_) {
      if (std::ranges::count(asked_, key) != 0) continue;
      const std::string near(nearest_name(key, {asked_.begin(), asked_.end()}));
      mistakes_.push_back({value->origin, fmt::format("unknown setting 'extensions.{}.{}'{}", extension_.name, key,
                                                      near.empty() ? "" : ", did you mean '" + near + "'?")});
    }
  }

  std::string_view name() const override { return extension_.name; }
  void describe(std::string about) override { extension_.about = std::move(about); }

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

  void on_each_loop(std::function<void(ext::Host&)> start) override { set_once(extension_.on_each_loop, start); }
  void on_each_node(std::function<void(ext::Host&)> start) override { set_once(extension_.on_each_node, start); }
  void at_each_shard(std::size_t shards, std::function<void(ext::Shard&)> start) override {
    if (shards == 0 || shards > kMostShards) mistake({}, fmt::format("expected 1 to {} shards", kMostShards));
    extension_.shards = shards;
    set_once(extension_.at_each_shard, start);
  }
  void assignor(std::string name, std::function<void(ext::Assignment&)> assign) override {
    if (name == "uniform" || name == "range") mistake({}, "its assignor has the name of one of the broker's");
    extension_.assignor_name = std::move(name);
    set_once(extension_.assign, assign);
  }
  std::string data_directory() const override { return settings_.storage.path; }
  void fail_closed() override { extension_.fails_closed = true; }
  void go_on_when_slow() override { extension_.goes_on_when_slow = true; }
  void take_requests_of_all() override { extension_.takes_requests_of_all = true; }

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
    extension_.settings.push_back(
        {std::string(key), reference.empty() ? format_setting(setting, value) : reference, std::string(about)});
    return value;
  }

  ext::Metric& figure(std::string_view what, std::string_view about, bool counts) {
    if (!is_plain_word(what) || std::ranges::count(extension_.figures, what, &Extension::Figure::what) != 0)
      mistake({},
              fmt::format(
                  "its metric '{}' is declared twice, or has characters other than lowercase letters, digits and '_'",
                  what));
    return extension_.figures.emplace_back(what, about, counts).value;
  }

  template <class Function>
  void set_once(Function& place, Function& function) {
    if (place) mistake({}, "it registers two factories for the same place");
    place = std::move(function);
  }

  Extension& extension_;
  const Settings& settings_;
  std::vector<SettingsMistake>& mistakes_;
  std::map<std::string, const ExtensionValue*, std::less<>> given_;  ///< the last of each
  std::vector<std::string> asked_;
};

class ExtensionLoader {
 public:
  explicit ExtensionLoader(const Settings& settings) : settings_(settings) {}

  Result<ExtensionList, std::vector<SettingsMistake>> load() {
    for (const std::string& each : settings_.extensions.load) is_plain_word(each) ? add(each, {}) : add_file(each);
    // Settings of a file that could not be loaded would only look like more mistakes.
    if (!mistakes_.empty()) return Unexpected{mistakes_};
    for (const ExtensionValue& each : settings_.extensions.values) add(each.extension, each.origin);
    for (const ext::Entry* each : compiled_in())
      if (settings_.extensions.loads_built_ins && runs_by_default(each->name)) add(each->name, {});
    if (std::ranges::count_if(loaded_, [](const auto& each) { return each->assign != nullptr; }) > 1)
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
    const auto entry = open_file(file);
    if (!entry) return mistakes_.push_back({{}, fmt::format("extensions: '{}' {}", file, entry.error())});
    if (is_loaded((*entry)->name))
      return mistakes_.push_back(
          {{}, fmt::format("extensions: '{}' is the second that is called {}", file, (*entry)->name)});
    add((*entry)->name, {}, *entry, file);
  }

  void add(const std::string& name, const std::optional<SettingOrigin>& named_at, const ext::Entry* entry = nullptr,
           const std::string& file = {}) {
    if (is_loaded(name)) return;
    Extension& extension = *loaded_.emplace_back(std::make_shared<Extension>());
    extension.name = name;
    extension.origin = file;
    Defining it(extension, settings_, mistakes_);
    if (!is_plain_word(name)) return it.mistake({}, "a name must be 1 to 64 lowercase letters, digits and '_'");
    const bool is_lua = !entry && it.has("lua");
    if (!entry && !is_lua && !(entry = find_entry(extension, it, named_at))) return;
    extension.role = it.take("role");
    const std::optional<bool> fails_closed = it.fails_closed();
    if (is_lua) extension.origin = "lua";
    if (entry) extension.version = entry->version;
    extension.is_built_in = runs_by_default(name) && std::ranges::count(compiled_in(), entry) != 0;
    if (extension.is_built_in)
      extension.is_disabled = !it.flag("enabled", true, "If false, nothing of it runs, not even what is stored.");
    const auto define = [&] { is_lua ? define_lua(it, it.take("lua"), fails_closed == true) : entry->define(it); };
    extension.attempt(define) ? it.refuse_unasked() : it.mistake({}, extension.why_stopped());
    extension.fails_closed = fails_closed.value_or(extension.fails_closed);
  }

  const ext::Entry* find_entry(Extension& extension, Defining& it, const std::optional<SettingOrigin>& named_at) {
    if (it.has("file")) {
      const auto entry = open_file(extension.origin = it.take("file"));
      if (!entry) it.mistake("file", fmt::format("'{}' {}", extension.origin, entry.error()));
      return entry.value_or(nullptr);
    }
    extension.origin = "compiled in";
    for (const ext::Entry* each : compiled_in())
      if (each->name == extension.name) return each;
    mistakes_.push_back({named_at, fmt::format("extensions.{}: none of that name is loaded or compiled in; expected "
                                               "'file' or 'lua' below it, or --extension FILE",
                                               extension.name)});
    return nullptr;
  }

  const Settings& settings_;
  ExtensionList loaded_;
  std::vector<SettingsMistake> mistakes_;
};

}  // namespace

Result<ExtensionList, std::vector<SettingsMistake>> load_extensions(const Settings& settings) {
  return ExtensionLoader(settings).load();
}

}  // namespace braid

extern "C" bool braid_compile_in(const braid::ext::Entry* entry) {
  braid::compiled_in().push_back(entry);
  return true;
}
