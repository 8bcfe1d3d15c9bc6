// Braid, Apache-2.0.
#include "connect/redis/sink.hpp"

#include "connect/database/values.hpp"
#include "connect/driver/refusal_run.hpp"
#include "connect/redis/connection.hpp"
#include "connect/values/scalars.hpp"

namespace braid::connect::redis {
namespace {

/// What the keys of a connector's positions begin with; empty if it keeps none.
std::string start_of_positions(const Options& options) {
  return options.text("positions").empty() ? "" : options.text("positions") + ":" + options.text("name") + ":";
}

/// Redis holds any bytes, so binary data is not left in base64.
std::string field_text(const Json& value) {
  if (values::is_wrapped(value)) return field_text(values::unwrapped(value));
  auto bytes = values::bytes_of(value);
  return bytes ? std::move(*bytes) : database::text_of(value);
}

/// What a message becomes.
class Commands {
 public:
  explicit Commands(const Options& options)
      : into_(options.text("into")),
        positions_(start_of_positions(options)),
        key_(options.text("key")),
        value_(database::pattern_if_given(options, "value")),
        fields_(database::patterns_below(options, "fields")),
        ttl_ms_(options.number("ttl")),
        max_length_(options.number("max_length")) {}

  /// Throws Refused.
  std::vector<Command> of(const Item& item) const {
    const ItemView view(item);
    const std::string key = key_.text(view);
    if (key.empty()) throw Refused("its key in Redis would be empty");
    if (!positions_.empty() && key.starts_with(positions_)) throw Refused("its key in Redis is that of a position");
    if (into_ == "hash" || into_ == "string") {
      database::expect_own_key(key_, view);
      if (!item.value) return {{"DEL", key}};
    } else {
      for (const Json& part : key_.placeholders(view)) database::expect_exact_key(part);
    }
    std::vector<Command> commands =
        into_ == "stream" || into_ == "hash" ? writing_fields(key, view) : std::vector<Command>(1, writing(key, view));
    if (into_ == "list" && max_length_ > 0) commands.push_back({"LTRIM", key, std::to_string(-max_length_), "-1"});
    if (ttl_ms_ > 0) commands.push_back({"PEXPIRE", key, std::to_string(ttl_ms_)});
    return commands;
  }

 private:
  std::string value_of(const ItemView& view) const {
    return value_ ? value_->text(view) : view.item().value.value_or("");
  }

  Command writing(const std::string& key, const ItemView& view) const {
    return {into_ == "list"     ? "RPUSH"
            : into_ == "set"    ? "SADD"
            : into_ == "string" ? "SET"
                                : "PUBLISH",
            key, value_of(view)};
  }

  Json::Object fields_of(const ItemView& view) const {
    Json::Object fields;
    for (const auto& [name, pattern] : fields_) fields.emplace_back(name, pattern.value(view));
    if (!fields_.empty()) return fields;
    if (into_ == "stream") return {{"value", value_of(view)}};
    std::string types;
    const std::string text = value_ ? value_->text(view, &types) : std::string();
    return database::fields_of(value_ ? read_document(text, types) : view.document());
  }

  /// Redis has no null. So a null field is left out of a stream entry, and is deleted from a hash.
  std::vector<Command> writing_fields(const std::string& key, const ItemView& view) const {
    Command setting{into_ == "hash" ? "HSET" : "XADD", key}, deleting{"HDEL", key};
    if (max_length_ > 0) setting.insert(setting.end(), {"MAXLEN", std::to_string(max_length_)});
    if (into_ == "stream") setting.emplace_back("*");
    const std::size_t without_fields = setting.size();
    for (const auto& [name, value] : fields_of(view)) {
      if (!value.get<std::nullptr_t>())
        setting.insert(setting.end(), {name, field_text(value)});
      else if (into_ == "hash" && !values::is_missing(value))
        deleting.push_back(name);
    }
    std::vector<Command> commands;
    if (setting.size() > without_fields) commands.push_back(std::move(setting));
    if (deleting.size() > 2) commands.push_back(std::move(deleting));
    if (commands.empty()) throw Refused("it has no fields");
    return commands;
  }

  std::string into_, positions_;
  Pattern key_;
  std::optional<Pattern> value_;
  database::NamedPatterns fields_;
  std::int64_t ttl_ms_, max_length_;
};

class RedisSink final : public Sink {
 public:
  explicit RedisSink(const Task& task)
      : task_(task), options_(task.options), commands_(task.options), connection_(task) {}

  std::vector<Rejection> write(std::span<const Item> items) override {
    const std::string position_key = position_key_of(items.front());
    database::Position position = position_key.empty() ? database::Position() : watch_position(position_key);
    const std::size_t written = position.count_written(items);
    std::vector<Rejection> rejections;
    std::vector<std::vector<Command>> commands(items.size());
    for (std::size_t index = 0; index < items.size(); ++index) {
      try {
        commands[index] = commands_.of(items[index]);
      } catch (const Refused& error) {
        rejections.push_back({index, error.what()});
      }
    }
    reject_wrong_types(commands, !position_key.empty(), rejections);
    stop_at_long_run(task_, items, rejections);
    std::vector<std::size_t> items_of_commands;
    connection_.send({"MULTI"});
    for (std::size_t index = written; index < items.size(); ++index) {
      for (const Command& each : commands[index]) connection_.send(each);
      items_of_commands.insert(items_of_commands.end(), commands[index].size(), index);
    }
    // The position stays before refusals at the end, so that a sink that holds there can try them again.
    if (!items_of_commands.empty()) position.pass(items.subspan(written, items_of_commands.back() + 1 - written));
    if (!position_key.empty())
      connection_.send(
          {"SET", position_key,
           std::to_string(position.next) + " " + std::to_string(position.newest_ms) + " " + task_.topic_id});
    const std::vector<Reply> replies = execute(items_of_commands.size() + !position_key.empty());
    for (std::size_t i = 0; i < items_of_commands.size(); ++i) {
      const std::size_t index = items_of_commands[i];
      const bool is_first = i == 0 || items_of_commands[i - 1] != index;
      if (is_first && replies[i].is_error) rejections.push_back({index, replies[i].text});
    }
    return rejections;
  }

 private:
  std::string position_key_of(const Item& item) const {
    if (options_.text("positions").empty()) return {};
    return start_of_positions(options_) + item.topic + ":" + std::to_string(item.partition);
  }

  database::Position watch_position(const std::string& key) {
    connection_.send({"WATCH", key});
    connection_.call({"GET", key});
    const std::vector<std::string> numbers = database::parts_of(connection_.next_reply().text, ' ');
    if (numbers.empty() || (numbers.size() > 2 && numbers[2] != task_.topic_id)) return {};
    return {std::stoll(numbers[0]), std::stoll(numbers.at(1))};
  }

  /// Asks beforehand where the transaction would not tell, or would tell too late: DEL and PEXPIRE take a key of any
  /// type, and a position moves in the same transaction.
  void reject_wrong_types(std::vector<std::vector<Command>>& commands, bool has_position,
                          std::vector<Rejection>& rejections) {
    const std::string& into = options_.text("into");
    if (into == "string" || into == "channel") return;
    std::map<std::string, std::string> types;
    for (const std::vector<Command>& each : commands)
      if (!each.empty() && (has_position || each.back()[0] == "DEL" || each.back()[0] == "PEXPIRE"))
        types.try_emplace(each.back()[1]);
    for (const auto& each : types) connection_.send({"TYPE", each.first});
    for (auto& each : types) each.second = connection_.next_reply().text;
    for (std::size_t index = 0; index < commands.size(); ++index) {
      const auto found = commands[index].empty() ? types.end() : types.find(commands[index].back()[1]);
      if (found == types.end() || found->second == "none" || found->second == into) continue;
      rejections.push_back({index, "its key is a " + found->second});
      commands[index].clear();
    }
  }

  /// The answers to so many commands behind MULTI. A key of another type is the only error that a message can be blamed
  /// for.
  std::vector<Reply> execute(std::size_t commands) {
    connection_.send({"EXEC"});
    for (std::size_t queued = 0; queued <= commands; ++queued) connection_.next_reply();
    Reply all = connection_.next_reply();
    if (all.is_null || all.parts.size() != commands)
      throw Unavailable("somebody else has moved the position meanwhile");
    for (const Reply& each : all.parts)
      if (each.is_error && !each.text.starts_with("WRONGTYPE")) throw Unavailable(each.text);
    return std::move(all.parts);
  }

  const Task& task_;
  const Options& options_;
  Commands commands_;
  Connection connection_;
};

}  // namespace

std::unique_ptr<Sink> open_sink(const Task& task) {
  return std::make_unique<RedisSink>(task);
}

}  // namespace braid::connect::redis
