// Braid, Apache-2.0.
#include "connect/http/answers.hpp"

#include <algorithm>

#include "config/units.hpp"

namespace braid::connect::http {
namespace {

using formats::number_in;

/// The status does not tell: an index that takes nothing may say 400, and a pipeline says 500 to what is no object.
bool blames_document(std::int64_t status, const Json& error) {
  const std::string type = error.text("type"), reason = error.text("reason");
  if (type == "not_x_content_exception" || type == "fail_processor_exception") return true;
  // These have no type of their own. Only the beginning counts: further on a reason may quote the document.
  for (const std::string_view start : {"Validation Failed: 1: this action would add", "no write index is defined",
                                       "pipeline with id [", "only write ops with an op_type of create"})
    if (reason.starts_with(start)) return false;
  return status == 400 && type != "index_closed_exception" && type != "routing_missing_exception";
}

/// Elasticsearch's and OpenSearch's _bulk.
Leftover read_bulk(const HttpAnswer& answer, std::size_t count) {
  const Json said = json_of(answer);
  if (said.items("items").size() != count)
    throw Unavailable("its response is not a _bulk response: " + summary_of(answer));
  Leftover left;
  for (std::size_t i = 0; i < count && left.put_off.empty(); ++i) {
    const Json::Object* item = said.items("items")[i].get<Json::Object>();
    if (!item || item->size() != 1) throw Unavailable("its response is not a _bulk response");
    const auto& [action, result] = item->front();
    const std::int64_t status = number_in(result, "status");
    if (status / 100 == 2) continue;
    if (status == 409 && action == "create") {  // An earlier attempt, or another message, has created it.
      left.rejected.push_back({i, "a document with its ID exists", true});
      continue;
    }
    const Json error = result.find("error") ? *result.find("error") : Json();
    const std::string reason = error.text("type") + ": " + error.text("reason").substr(0, 400);
    if (blames_document(status, error))
      left.rejected.push_back({i, reason});
    else if (status == 429)
      left.put_off_from(i, count, reason);
    else
      throw Unavailable(reason);
  }
  return left;
}

/// tabledata.insertAll.
Leftover read_bigquery(const HttpAnswer& answer, std::size_t count) {
  const Json said = json_of(answer);
  if (!said.get<Json::Object>()) throw Unavailable("its response is not an insertAll response: " + summary_of(answer));
  Leftover left;
  for (const Json& row : said.items("insertErrors")) {
    const auto place = static_cast<std::size_t>(number_in(row, "index"));
    if (place >= count || row.items("errors").empty()) throw Unavailable("its response is not an insertAll response");
    const Json& error = row.items("errors")[0];
    left.why = error.text("reason") + ": " + error.text("message").substr(0, 400);
    if (error.text("reason") == "invalid")
      left.rejected.push_back({place, left.why});
    else
      left.put_off.push_back(place);
  }
  return left;
}

/// A stream load has the status 200 whatever became of it. With "Publish Timeout" it is committed, and not yet seen.
Leftover read_doris(const HttpAnswer& answer) {
  const Json said = json_of(answer);
  if (said.text("Status") == "Success" || said.text("Status") == "Publish Timeout") return {};
  const std::string message = said.text("Message").substr(0, 400);
  if (number_in(said, "NumberFilteredRows") > 0 || message.find("DATA_QUALITY_ERROR") != message.npos)
    throw Refused(message);
  throw Unavailable(message.empty() ? summary_of(answer) : message);
}

/// ClickHouse's statuses differ by version, and its codes do not.
[[noreturn]] void fail_by_clickhouse(const HttpAnswer& answer) {
  // What cannot be parsed, is of the wrong type or range, or violates a constraint.
  constexpr std::int64_t kOfData[] = {6,   25,  26,  27,  32,  38,  41,  53,  69,  70,  72,
                                      117, 130, 131, 190, 349, 376, 467, 469, 675, 676, 691};
  const auto words = formats::parts_of(answer.body.view().substr(0, 16), " ,.");
  const std::int64_t code = words.size() > 1 && words[0] == "Code:" ? parse_integer(words[1]).value_or(0) : 0;
  // Before it got a code of its own, this had those of a logical error and of bad arguments.
  const bool is_no_enum =
      (code == 49 || code == 36) && answer.body.view().find("Unknown element '") != std::string_view::npos;
  if (is_no_enum || std::ranges::count(kOfData, code) != 0) throw Refused(summary_of(answer));
  throw Unavailable(summary_of(answer));
}

/// The collector has taken all before the event that it names, and none behind it.
std::optional<Leftover> read_splunk(const HttpAnswer& answer, std::size_t count) {
  // No data, a wrong format, no event, a blank one, wrong fields. The others are of the token, its index or channel.
  constexpr std::int64_t kOfEvents[] = {5, 6, 12, 13, 15};
  const Json said = json_of(answer);
  if (const std::int64_t code = number_in(said, "code"); code >= 0 && std::ranges::count(kOfEvents, code) == 0)
    throw Unavailable(summary_of(answer));
  const auto place = static_cast<std::size_t>(number_in(said, "invalid-event-number"));
  if (place >= count) return std::nullopt;
  Leftover left{{{place, said.text("text").substr(0, 400)}}};
  left.put_off_from(place + 1, count, {});
  return left;
}

/// Google says 400 also of a project without billing, a key that is disabled, and a name that no topic can have.
void expect_blame_on_messages(const HttpAnswer& answer) {
  const Json said = json_of(answer);
  const Json* const error = said.find("error");
  if (!error || error->text("status") != "INVALID_ARGUMENT" ||
      error->text("message").starts_with("Invalid resource name"))
    throw Unavailable(summary_of(answer));
}

}  // namespace

std::optional<Leftover> read_answer(std::string_view dialect, const HttpAnswer& answer, std::size_t count) {
  // With the status 200 too, if it had begun to tell of its progress.
  if (dialect == "clickhouse" && answer.body.view().starts_with("Code:")) fail_by_clickhouse(answer);
  if (answer.is_done()) {
    if (dialect == "elasticsearch") return read_bulk(answer, count);
    if (dialect == "bigquery") return read_bigquery(answer, count);
    if (dialect == "doris") return read_doris(answer);
    if (dialect == "clickhouse" || dialect == "empty") expect_silence(answer);
    // Not only 0: with others it warns that its queue is nearly full.
    if (dialect == "splunk" && number_in(json_of(answer), "code") < 0)
      throw Unavailable("its response is not a collector response: " + summary_of(answer));
    if (dialect == "pubsub" && !json_of(answer).find("messageIds"))
      throw Unavailable("its response is not a publish response: " + summary_of(answer));
  }
  if (dialect == "pubsub" && answer.status == 400) expect_blame_on_messages(answer);
  if (dialect == "splunk" && answer.status == 400) return read_splunk(answer, count);
  return std::nullopt;
}

void expect_silence(const HttpAnswer& answer) {
  if (!expect_done(answer).body.empty())
    throw Unavailable("its response is not a write response: " + summary_of(answer));
}

}  // namespace braid::connect::http
