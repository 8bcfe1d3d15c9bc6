// Braid, Apache-2.0.
//
// What Kafka Connect's JsonConverter and transforms do, for translated connectors. Each transform leaves a null as it
// is. Where Java would throw, or would guess, these fail.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "model/decimal.hpp"
#include "rules/functions/function.hpp"

namespace braid::rules {
namespace {

constexpr std::int64_t kMsOfDay = 86'400'000;

bool is_absent(Value value) {
  return value.kind() <= Kind::null;
}

Value call_function(std::string_view name, std::initializer_list<Value> arguments, Evaluation& evaluation) {
  for (const Value each : arguments) evaluation.spend(100 + 30 * each.text().size());
  return find_function(name)->run({{arguments.begin(), arguments.size()}, evaluation, nullptr});
}

Value with_field(Value map, Value name, Value value, Evaluation& evaluation) {
  return with_member(map, {&name, 1}, value, evaluation);
}

template <class Real>
std::string shortest_digits(Real number, std::chars_format format = std::chars_format::general) {
  std::array<char, 64> digits{};
  return {digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number, format).ptr};
}

/// It is the double with the digits that Java prints for the float.
Value as_float32(double number) {
  if (std::abs(number) > 3.4028235e38) fail("the number is too large for a float32");
  return Value::of_real(number_in(shortest_digits(static_cast<float>(number))).real());
}

// -- the converter ----------------------------------------------------------------------------------------------------

Value decimal_from_base64(Value base64, Value scale, Evaluation& evaluation) {
  constexpr std::size_t kMaxDecimalBytes = 128;
  if (base64.is_number()) return base64.with_type(LogicalType::decimal);
  const std::string_view bytes = call_function("base64_decode", {base64}, evaluation).text();
  const std::int64_t places = (scale.is(Kind::text) ? number_in(scale.text()) : scale).integer();
  if (bytes.size() > kMaxDecimalBytes || places < 0 || places > 1000) fail("a decimal is too long");
  evaluation.spend(1000 + 20 * bytes.size() * bytes.size());
  const Value digits = evaluation.copy(Decimal::from_unscaled(bytes, places).text(places));
  return evaluation.written_number(digits.text()).with_type(LogicalType::decimal);
}

LogicalType logical_type_named(std::string_view name, bool knows_debezium) {
  using enum LogicalType;
  constexpr auto kNames = std::to_array<std::pair<std::string_view, LogicalType>>(
      {{"org.apache.kafka.connect.data.Date", date},
       {"org.apache.kafka.connect.data.Time", time_ms},
       {"org.apache.kafka.connect.data.Timestamp", timestamp_ms},
       {"io.debezium.time.Date", date},
       {"io.debezium.time.Time", time_ms},
       {"io.debezium.time.MicroTime", time_us},
       {"io.debezium.time.Timestamp", local_timestamp_ms},
       {"io.debezium.time.MicroTimestamp", local_timestamp_us},
       {"io.debezium.time.NanoTimestamp", local_timestamp_ns}});
  for (const auto& [each, type] : kNames)
    if (each == name && (knows_debezium || name.starts_with("org."))) return type;
  return none;
}

Value read_by_schema(Value schema, Value value, bool knows_debezium, Evaluation& evaluation) {
  const auto part = [&](Value of, std::string_view name) { return member_of(of, name, evaluation); };
  const auto inner = [&](Value of, Value it) { return read_by_schema(of, it, knows_debezium, evaluation); };
  evaluation.spend(100);
  if (is_absent(value)) value = part(schema, "default");
  if (is_absent(value)) return Value::null();
  const std::string_view type = part(schema, "type").text(), name = part(schema, "name").text();
  if (name == "org.apache.kafka.connect.data.Decimal")
    return decimal_from_base64(value, part(part(schema, "parameters"), "scale"), evaluation);
  if (knows_debezium && name == "io.debezium.data.VariableScaleDecimal")
    return decimal_from_base64(part(value, "value"), part(value, "scale"), evaluation);
  if (type == "bytes" && value.is(Kind::text)) return value.with_type(LogicalType::bytes);
  if (type == "float" && value.is_number()) return as_float32(value.real());
  if (type == "double" && value.is_number()) return Value::of_real(value.real());
  if (type.starts_with("int") && value.is(Kind::integer))
    return value.with_type(logical_type_named(name, knows_debezium));
  if (type == "array" && value.is(Kind::list)) {
    const std::span<Value> items = evaluation.new_list(value.items().size());
    for (std::size_t i = 0; i < items.size(); ++i) items[i] = inner(part(schema, "items"), value.items()[i]);
    return Value::of_list(items);
  }
  if (!value.is(Kind::map) || (type != "struct" && type != "map")) return value;
  const std::span<const Value> fields = part(schema, "fields").items();
  const std::span<Member> members = evaluation.new_map(type == "map" ? value.members().size() : fields.size());
  for (std::size_t i = 0; i < members.size(); ++i) {
    const std::string_view field = type == "map" ? value.members()[i].name : part(fields[i], "field").text();
    members[i] = {field, type == "map" ? inner(part(schema, "values"), value.members()[i].value)
                                       : inner(fields[i], part(value, field))};
  }
  return Value::of_map(members);
}

/// Missing unless the document has the form {"schema": ..., "payload": ...}.
Value read_envelope(Value document, bool knows_debezium, Evaluation& evaluation) {
  const Value schema = member_of(document, "schema", evaluation), payload = member_of(document, "payload", evaluation);
  if (document.members().size() != 2 || payload.is_missing()) return {};
  if (schema.is(Kind::null)) return payload;
  if (!member_of(schema, "type", evaluation).is(Kind::text)) return {};
  return read_by_schema(schema, payload, knows_debezium, evaluation);
}

Value converted_value(const Call& call) {
  Evaluation& evaluation = call.evaluation;
  const std::size_t form = call.choice(0, "json schema either");
  if (evaluation.field(Field::payload).is_missing()) return Value::null();
  const Value document = evaluation.document();
  if (document.is_missing()) fail("it is not JSON");
  const Value inside =
      form == 0 ? Value() : read_envelope(document, call.choice(1, "connect debezium") == 1, evaluation);
  if (inside.is_missing() && form == 1 && !document.is(Kind::null)) fail("it has no schema and payload");
  return inside.is_missing() ? document : inside;
}

Value converted_key(const Call& call) {
  const Value document = read_json(call.evaluation.field(Field::key).text(), call.evaluation);
  return read_envelope(document, call.choice(0, "connect debezium") == 1, call.evaluation);
}

/// JsonConverter writes a decimal as the base64 of its digits without their point.
Value with_encoded_decimals(Value value, Evaluation& evaluation, int depth = 0) {
  check_depth(depth);
  evaluation.spend(10);
  if (value.is_number() && value.logical_type() == LogicalType::decimal) {
    std::string digits = TextBuilder(evaluation).add_plain(value).take();
    std::erase(digits, '.');
    const auto whole = Decimal::parse(digits);
    if (!whole || whole->fraction_digits() > 0 || whole->whole_digits() > 1000) fail("a decimal is too long");
    evaluation.spend(1000 + 20 * digits.size() * digits.size());
    return call_function("base64_encode", {evaluation.copy(whole->to_unscaled(0))}, evaluation);
  }
  const std::span<Value> items = evaluation.new_list(value.items().size());
  for (std::size_t i = 0; i < items.size(); ++i)
    items[i] = with_encoded_decimals(value.items()[i], evaluation, depth + 1);
  const std::span<Member> members = evaluation.new_map(value.members().size());
  for (std::size_t i = 0; i < members.size(); ++i)
    members[i] = {value.members()[i].name, with_encoded_decimals(value.members()[i].value, evaluation, depth + 1)};
  return value.is(Kind::list) ? Value::of_list(items) : value.is(Kind::map) ? Value::of_map(members) : value;
}

// -- times ------------------------------------------------------------------------------------------------------------

std::int64_t ms_of_time(Value time) {
  // Before this, Java uses the Julian calendar.
  constexpr std::int64_t kGregorianMs = -12'212'553'600'000;
  if (!time.is(Kind::integer)) fail("expected a time, not " + kind_name(time));
  const std::int64_t ms = time.logical_type() == LogicalType::date
                              ? std::clamp<std::int64_t>(time.integer(), INT32_MIN, INT32_MAX) * kMsOfDay
                              : time.integer();
  if (ms < kGregorianMs) fail("the time is before 1583");
  return ms;
}

Value formatted_time(std::int64_t ms, Value format, Evaluation& evaluation) {
  return call_function("format_date",
                       {Value::of_text("millisecond"), Value::of_text("Z"), format, Value::of_integer(ms)}, evaluation);
}

/// Java reads fields with fewer digits in its own way.
std::int64_t parsed_time(Value text, Value format, Evaluation& evaluation) {
  const std::int64_t ms =
      ms_of_time(call_function("date_to_unix_ts", {Value::of_text("millisecond"), format, text}, evaluation));
  if (formatted_time(ms, format, evaluation).text().size() != text.text().size())
    fail("the time does not have all digits of its format");
  return ms;
}

Value with_converted_time(const Call& call) {
  if (is_absent(call[0])) return Value::null();
  const Value map = call.map(0), given = member_of(map, call.text(1), call.evaluation);
  if (is_absent(given)) return map;
  const Value format = call.has(3) ? call[3] : Value();
  const std::int64_t ms = given.is(Kind::text) ? parsed_time(given, format, call.evaluation) : ms_of_time(given);
  const std::size_t target = call.choice(2, "timestamp unix string");
  return with_field(map, call[1],
                    target == 2
                        ? formatted_time(ms, format, call.evaluation)
                        : Value::of_integer(ms).with_type(target == 0 ? LogicalType::timestamp_ms : LogicalType::none),
                    call.evaluation);
}

/// What a time in ISO 8601 leaves out is that of the start of 1970 in UTC.
Value partition_time(const Call& call) {
  if (!call[0].is(Kind::text)) return Value::of_integer(ms_of_time(call[0]));
  constexpr std::string_view kStart = "1970-01-01T00:00:00";
  const std::string_view text = call.text(0);
  const std::size_t zone = std::min(text.find_first_of("Z+-", text.find('T')), text.size());
  std::string whole(text.substr(0, zone));
  whole.append(kStart.substr(std::min(zone, kStart.size()))).append(zone == text.size() ? "Z" : text.substr(zone));
  if (text.size() - zone == 3) whole += ":00";
  return call_function("rfc3339_to_unix_ts", {call.evaluation.copy(whole), Value::of_text("millisecond")},
                       call.evaluation);
}

// -- transforms -------------------------------------------------------------------------------------------------------

/// As Double.toString.
std::string java_digits(double number) {
  const bool is_plain = number == 0 || (std::abs(number) >= 1e-3 && std::abs(number) < 1e7);
  const std::string all = shortest_digits(number, is_plain ? std::chars_format::fixed : std::chars_format::scientific);
  std::string digits = all.substr(0, all.find('e'));
  const std::size_t exponent = digits.size() + 1;
  if (digits.find('.') == std::string::npos) digits += ".0";
  return is_plain ? digits : digits + 'E' + std::to_string(std::stoi(all.substr(exponent)));
}

Value cast_to_string(Value value, Evaluation& evaluation) {
  using enum LogicalType;
  if (const LogicalType type = value.logical_type(); type == date || type == time_ms || type == timestamp_ms) {
    const std::int64_t ms = ms_of_time(value);
    const char* const format = ms < kMsOfDay        ? "%H:%M:%S.%3NZ"
                               : ms % kMsOfDay == 0 ? "%Y-%m-%d"
                                                    : "%Y-%m-%dT%H:%M:%S.%3NZ";
    return formatted_time(ms, Value::of_text(format), evaluation);
  }
  if (value.is(Kind::real) && value.logical_type() != decimal) return evaluation.copy(java_digits(value.real()));
  return TextBuilder(evaluation).add_plain(value).value();
}

/// A number wraps around, after a fraction has been cut off at the limits of an int or a long.
Value cast_to_integer(Value value, int bits) {
  const int unused = 64 - bits;
  const auto wrapped = [unused](std::int64_t it) {
    return static_cast<std::int64_t>(static_cast<std::uint64_t>(it) << unused) >> unused;
  };
  if (value.is(Kind::text)) {
    const std::string_view text = value.text().substr(value.text().starts_with('+') ? 1 : 0);
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || end != text.data() + text.size() || wrapped(number) != number)
      fail("the text is no int" + std::to_string(bits));
    return Value::of_integer(number);
  }
  if (!value.is(Kind::real)) return Value::of_integer(wrapped(value.is_true() ? 1 : value.integer()));
  if (value.logical_type() == LogicalType::decimal)
    return cast_to_integer(cast_to_integer(Value::of_text(value.digits().substr(0, value.digits().find('.'))), 64),
                           bits);
  const std::int64_t most = bits == 64 ? INT64_MAX : INT32_MAX;
  const double limit = bits == 64 ? 0x1p63 : 0x1p31, real = value.real();
  return Value::of_integer(wrapped(real >= limit    ? most
                                   : real <= -limit ? -most - 1
                                                    : static_cast<std::int64_t>(real)));
}

Value cast_value(Value value, const Call& call) {
  const std::size_t type = call.choice(2, "int8 int16 int32 int64 float32 float64 boolean string");
  if (value.kind() >= Kind::list || (value.logical_type() == LogicalType::bytes && type != 7))
    fail("it cannot cast " + kind_name(value));
  if (type <= 3) return cast_to_integer(value, 8 << type);
  if (type == 7) return cast_to_string(value, call.evaluation);
  if (type == 6 && value.is(Kind::text))
    return Value::of_boolean(
        std::ranges::equal(value.text(), std::string_view("true"), {}, [](char c) { return c | ' '; }));
  if (type == 6) return Value::of_boolean(cast_to_integer(value, 64).integer() != 0);
  const Value number = value.is(Kind::text) ? number_in(value.text()) : value.is_true() ? Value::of_integer(1) : value;
  if (number.is_missing()) fail("the text is no number");
  return type == 4 ? as_float32(number.real()) : finite(number.real());
}

Value masked_value(Value value, const Call& call) {
  const LogicalType type = value.logical_type();
  if (type == LogicalType::bytes) fail("it cannot mask bytes");
  if (value.is(Kind::text)) return call.has(2) ? call[2] : Value::of_text("");
  if (!call.has(2))
    return value.is(Kind::list)                                   ? Value::of_list({})
           : value.is(Kind::map)                                  ? Value::of_map({})
           : value.is(Kind::boolean)                              ? Value::of_boolean(false)
           : value.is(Kind::real) && type != LogicalType::decimal ? Value::of_real(0)
                                                                  : Value::of_integer(0).with_type(type);
  if (value.is(Kind::integer) && type == LogicalType::none) return cast_to_integer(call[2], 64);
  if (!value.is_number() || !is_json_number(call.text(2))) fail("it cannot replace " + kind_name(value) + " by that");
  return call.evaluation.written_number(call.text(2)).with_type(type);
}

/// A field that is missing or null stays so.
template <Value (*change)(Value, const Call&)>
Value with_changed_field(const Call& call) {
  if (is_absent(call[0])) return Value::null();
  const Value map = call.map(0), given = member_of(map, call.text(1), call.evaluation);
  return is_absent(given) ? map : with_field(map, call[1], change(given, call), call.evaluation);
}

Value with_replaced_fields(const Call& call) {
  if (is_absent(call[0])) return Value::null();
  const std::span<const Value> included = call.list(1), excluded = call.list(2), renames = call.list(3);
  Value result = Value::of_map({});
  for (const Member& each : call.map(0).members()) {
    call.evaluation.spend(4 * (included.size() + excluded.size() + renames.size()));
    const auto is_named = [&each](Value name) { return name.text() == each.name; };
    if (std::ranges::any_of(excluded, is_named) || (!included.empty() && std::ranges::none_of(included, is_named)))
      continue;
    Value name = Value::of_text(each.name);
    for (std::size_t i = 0; i + 1 < renames.size(); i += 2) name = is_named(renames[i]) ? renames[i + 1] : name;
    result = with_field(result, name, each.value, call.evaluation);
  }
  return result;
}

constexpr auto kKafkaConnectFunctions = std::to_array<Function>({
    {"connect_value", 1, 2, 0, converted_value},
    {"connect_key", 0, 1, 0, converted_key},
    {"connect_json", 1, 1, 0,
     [](const Call& c) { return c.builder().add_json(with_encoded_decimals(c[0], c.evaluation)).value(); }},
    {"connect_insert", 3, 3, 0,
     [](const Call& c) {
       return is_absent(c[0]) ? Value::null() : with_field(c.map(0), Value::of_text(c.text(1)), c[2], c.evaluation);
     }},
    {"connect_fields", 4, 4, 0, with_replaced_fields},
    {"connect_cast", 3, 3, 2, with_changed_field<cast_value>},
    {"connect_mask", 2, 3, 0, with_changed_field<masked_value>},
    {"connect_time", 3, 4, 0, with_converted_time},
    {"connect_partition_time", 1, 1, 2, partition_time},
});

}  // namespace

std::span<const Function> kafka_connect_functions() {
  return kKafkaConnectFunctions;
}

}  // namespace braid::rules
