// Braid, Apache-2.0.
#include "apps/braid/protocols/record.hpp"

#include <unistd.h>

#include <algorithm>
#include <ctime>

#include "model/utf8.hpp"
#include "security/crypto.hpp"

namespace braid::cli {
namespace {

/// What is no text goes under "NAME_base64".
void add_bytes(Json::Object& object, const std::string& name, const std::optional<std::string>& bytes) {
  if (bytes && !is_mqtt_utf8(*bytes))
    object.emplace_back(name + "_base64", security::to_base64(*bytes));
  else
    object.emplace_back(name, bytes ? Json(*bytes) : Json());
}

Json record_object(const Record& record) {
  Json::Object object{{"topic", record.topic}};
  if (record.partition >= 0) object.emplace_back("partition", record.partition);
  if (record.offset >= 0) object.emplace_back("offset", record.offset);
  if (record.timestamp_ms >= 0) object.emplace_back("timestamp", record.timestamp_ms);
  add_bytes(object, "key", record.key);
  add_bytes(object, "value", record.value);
  Json::Array headers;
  for (const auto& [name, value] : record.headers) {
    Json::Object header{{"name", name}};
    add_bytes(header, "value", value);
    headers.push_back(std::move(header));
  }
  object.emplace_back("headers", std::move(headers));
  object.insert(object.end(), record.more.begin(), record.more.end());
  return object;
}

class FilteredRecord final : public rules::Message, public rules::Surroundings {
 public:
  explicit FilteredRecord(const Record& record) : record_(record) {}

  rules::Value field(rules::Field field, rules::Evaluation& evaluation) const override {
    using rules::Value;
    const auto text = [](const std::optional<std::string>& bytes) { return bytes ? Value::of_text(*bytes) : Value(); };
    const auto number = [](std::int64_t it) { return it < 0 ? Value() : Value::of_integer(it); };
    const auto more = [&](std::string_view name, std::string_view or_name = {}) {
      for (const auto& [its, value] : record_.more)
        if (its == name || its == or_name) return evaluation.from_json(value);
      return Value();
    };
    switch (field) {
      case rules::Field::payload:
        return text(record_.value);
      case rules::Field::topic:
        return Value::of_text(record_.topic);
      case rules::Field::key:
        return text(record_.key);
      case rules::Field::headers:
        return headers(evaluation);
      case rules::Field::timestamp:
        return number(record_.timestamp_ms);
      case rules::Field::partition:
        return number(record_.partition);
      case rules::Field::offset:
        return number(record_.offset);
      case rules::Field::protocol:
        return more("protocol");
      case rules::Field::qos:
        return more("qos");
      case rules::Field::retain:
        return Value::of_boolean(more("retain", "retained").is_true());
      default:
        return {};
    }
  }
  std::optional<std::int64_t> time_ms() const override { return wall_clock_ms(); }

 private:
  rules::Value headers(rules::Evaluation& evaluation) const {
    const std::span<rules::Member> members = evaluation.new_map(record_.headers.size());
    rules::Member* next = members.data();
    for (const auto& [name, value] : record_.headers)
      *next++ = {name, value ? rules::Value::of_text(*value) : rules::Value::null()};
    return rules::Value::of_map(members);
  }

  const Record& record_;
};

std::string letter_of(char letter, const Record& record) {
  const auto length = [](const auto& bytes) { return bytes ? std::to_string(bytes->size()) : "-1"; };
  std::string headers;
  switch (letter) {
    case 't':
      return record.topic;
    case 'k':
      return record.key.value_or("");
    case 'K':
      return length(record.key);
    case 'v':
    case 's':
      return record.value.value_or("");
    case 'V':
    case 'S':
      return length(record.value);
    case 'p':
      return std::to_string(record.partition);
    case 'o':
      return std::to_string(record.offset);
    case 'd':
    case 'T':
      return std::to_string(record.timestamp_ms);
    case 'h':
      for (const auto& [name, value] : record.headers)
        headers += (headers.empty() ? "" : ",") + name + '=' + value.value_or("NULL");
      return headers;
    case '%':
      return "%";
    default:
      fail_usage("--format: expected one of t k K v V s S p o d T h % after a %");
  }
}

/// One line that cannot upset a terminal.
void print_with_origin(std::ostream& out, const Record& record) {
  const std::time_t seconds = (record.timestamp_ms >= 0 ? record.timestamp_ms : wall_clock_ms()) / 1000;
  std::tm local{};
  char time[16] = "";
  if (::localtime_r(&seconds, &local)) std::strftime(time, sizeof time, "%T", &local);
  Row row{time, record.topic, record.value.value_or("(none)")};
  if (record.key && *record.key != record.topic) row.push_back("key=" + *record.key);
  if (!record.more.empty()) row.push_back(text_of(record.more));
  if (!record.headers.empty()) row.push_back('[' + letter_of('h', record) + ']');
  print_table(out, {row});
}

}  // namespace

void check_sent(const clients::Refusals& refusals) {
  if (refusals.empty()) return;
  const clients::Refusal& first = refusals.begin()->second;
  if (first.is_unroutable) fail(first.reason + "; `braid trace message` says why", exit_code::not_found);
  fail(first.reason);
}

std::int64_t read_records(Call& call, Record model, const std::function<void(Records&)>& send) {
  for (auto& [name, value] : call.pairs("header")) model.headers.emplace_back(name, value);
  Records records;
  std::int64_t count = 0;
  const auto add = [&](std::string value) { records.emplace_back(model).value = std::move(value); };
  const auto flush = [&] {
    if (!records.empty()) send(records);
    count += std::ssize(records);
    records.clear();
    return count;
  };
  if (call.has("file") && call.operands.size() > 1) fail_usage("--file cannot be combined with values");
  if (call.has("file")) add(read_input(call.text("file")));
  std::for_each(call.operands.begin() + 1, call.operands.end(), add);
  if (!records.empty()) return flush();
  std::string line;
  const auto add_line = [&, is_raw = call.has("raw")] {
    std::string_view text = line;
    if (!is_raw && count == 0 && records.empty()) text = without_byte_order_mark(text);
    if (!is_raw && text.ends_with('\r')) text.remove_suffix(1);
    add(std::string(text));
    line.clear();
  };
  char part[1 << 16];
  for (ssize_t got; (got = ::read(STDIN_FILENO, part, sizeof part)) != 0; flush()) {
    if (got < 0) fail("the standard input cannot be read");
    for (const char c : std::string_view(part, static_cast<std::size_t>(got)))
      c == '\n' ? add_line() : line.push_back(c);
  }
  if (!line.empty()) add_line();
  return flush();
}

RecordPrinter::RecordPrinter(Call& call, std::string_view usual_format)
    : call_(call),
      form_(call.form()),
      format_(call.text("format", usual_format)),
      left_(call.number("count", INT64_MAX, 1, INT64_MAX)),
      until_us_(call.has("for") ? monotonic_us() + 1000 * call.duration_ms("for", 0) : INT64_MAX) {
  if (form_ != OutputForm::table) call.exclude("format", "output");
  if (form_ == OutputForm::name) format_ = "%t\n";
  formatted({});  // a mistake in it is said before the first message comes
  for (const std::string& filter : call.all("filter")) {
    const auto condition = rules::Expression::compile(filter);
    if (!condition) {
      call.err << rules::point_at(condition.error().place, filter) << '\n';
      fail_usage("--filter: " + rules::describe(condition.error(), filter));
    }
    conditions_.push_back(*condition);
  }
}

std::string RecordPrinter::formatted(const Record& record) const {
  std::string text;
  for (std::size_t i = 0; i < format_.size(); ++i) {
    const std::size_t escape = format_[i] == '\\' ? std::string_view("ntr\\").find(format_[i + 1]) : std::string::npos;
    if (format_[i] == '%')
      text += letter_of(format_[++i], record);
    else if (escape != std::string::npos)
      text += "\n\t\r\\"[escape], ++i;
    else
      text += format_[i];
  }
  return text;
}

bool RecordPrinter::print(const Record& record) {
  const FilteredRecord filtered(record);
  rules::Evaluation evaluation(filtered, rules::budget_off_loop, &filtered);
  for (const rules::Expression& condition : conditions_)
    if (!condition.is_true(evaluation).value_or(false)) return true;
  if (form_ == OutputForm::json)
    call_.out << to_json(record_object(record)) << '\n';
  else if (form_ == OutputForm::yaml)
    call_.out << "---\n" << to_yaml(record_object(record));
  else if (format_.empty())
    print_with_origin(call_.out, record);
  else
    call_.out << formatted(record);
  return --left_ > 0;
}

bool RecordPrinter::flush() {
  if (!call_.out.flush()) fail({});  // who read it has gone, as `head` does
  return left_ > 0 && monotonic_us() < until_us_;
}

std::int64_t RecordPrinter::wait_ms() const {
  return std::clamp<std::int64_t>((until_us_ - monotonic_us()) / 1000, 0, 1000);
}

}  // namespace braid::cli
