// Braid, Apache-2.0.
//
// BatchWriteItem of DynamoDB. A request may have a key once, so the table is asked which attributes make it.
#include <algorithm>

#include "connect/database/values.hpp"
#include "connect/kinesis/service.hpp"
#include "connect/values/scalars.hpp"

namespace braid::connect::kinesis {
namespace {

constexpr Service kDynamoDb{"dynamodb", "DynamoDB_20120810", "1.0", "TableName", "DescribeTable", 25, 8 << 20};

std::string attributes_of(const Json::Object& members);

std::string attribute_of(const Json& value) {
  if (value.get<std::nullptr_t>()) return R"({"NULL":true})";
  if (values::is_wrapped(value)) return attribute_of(values::unwrapped(value));
  if (values::bytes_of(value)) return R"({"B":)" + to_json(value) + '}';
  if (value.get<bool>()) return R"({"BOOL":)" + to_json(value) + '}';
  if (value.get<std::string>()) return R"({"S":)" + to_json(value) + '}';
  if (const auto* members = value.get<Json::Object>()) return R"({"M":)" + attributes_of(*members) + '}';
  if (!value.get<Json::Array>()) return R"({"N":")" + to_json(value) + "\"}";
  std::string list;
  for (const Json& each : *value.get<Json::Array>()) list.append(!list.empty(), ',') += attribute_of(each);
  return R"({"L":[)" + list + "]}";
}

std::string attributes_of(const Json::Object& members) {
  std::string text;
  for (const auto& [name, value] : members)
    if (!values::is_missing(value)) text.append(!text.empty(), ',') += to_json(name) + ':' + attribute_of(value);
  return '{' + text + '}';
}

const Json& member_of(const Json& object, std::string_view name) {
  static const Json kNull;
  return object.find(name) ? *object.find(name) : kNull;
}

class TableSink final : public ServiceSink {
 public:
  explicit TableSink(const Task& task) : ServiceSink(task, kDynamoDb, true) {
    const Json said = http::json_of(http::expect_done(describe()));
    for (const Json& each : member_of(said, "Table").items("KeySchema"))
      key_names_.push_back(each.text("AttributeName"));
    if (key_names_.empty()) throw Unavailable("its answer describes no table");
  }

 private:
  http::Piece piece_of(const ItemView& item) override {
    const Json row = record_.object(item);
    http::Piece piece{R"({"PutRequest":{"Item":)" + attributes_of(*row.get<Json::Object>()) + "}}"};
    for (const std::string& name : key_names_) {
      if (!row.find(name)) throw Refused("it has no '" + name + "', which is part of the table's key");
      database::expect_exact_key(*row.find(name));
      piece.key += attribute_of(*row.find(name));
    }
    return piece;
  }

  http::Leftover send_request(http::Pieces pieces) override {
    const std::string& table = task_.options.text("target");
    const auto answer =
        call("BatchWriteItem", R"("RequestItems":{)" + to_json(table) + ":[" + http::joined(pieces, ",") + "]}");
    if (!answer.is_done()) return failure_of(answer, pieces.size());
    const Json said = parse_json(answer.body.view(), 128).value_or({});
    if (!said.get<Json::Object>())
      throw Unavailable("its response does not match these items: " + http::summary_of(answer));
    http::Leftover left{.why = "the table has left items unprocessed"};
    for (const Json& unprocessed : member_of(said, "UnprocessedItems").items(table)) {
      std::string key;
      for (const std::string& name : key_names_)
        key += to_json(member_of(member_of(member_of(unprocessed, "PutRequest"), "Item"), name));
      const auto piece =
          std::find_if(pieces.begin(), pieces.end(), [&](const http::Piece* each) { return each->key == key; });
      // It may write a number in another way. To put all again does no harm.
      if (piece == pieces.end())
        left.put_off_from(0, pieces.size(), left.why);
      else
        left.put_off.push_back(static_cast<std::size_t>(piece - pieces.begin()));
    }
    return left;
  }

  std::vector<std::string> key_names_;
};

}  // namespace

std::unique_ptr<Sink> open_table(const Task& task) {
  return std::make_unique<TableSink>(task);
}

}  // namespace braid::connect::kinesis
