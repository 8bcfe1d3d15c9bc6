// Braid, Apache-2.0.
#include "connect/http/presets.hpp"
#include "connect/http/drivers.hpp"
#include "connect/values/conversion.hpp"

namespace braid::connect {
namespace {

Preset search_preset(std::string_view name, std::string_view about, Preset::Tried tried) {
  using enum Option::Kind;
  return {name,
          about,
          &http::sink_driver(),
          {{"path", "/_bulk?filter_path=items.*.status,items.*.error"},
           {"content_type", "application/x-ndjson"},
           {"request", "lines"},
           {"body", R"({"{{action}}":{"_index":"{{index}}","_id":"{{id}}"}})"
                    "\n{{document}}"},
           {"identity", "{{id}}"},
           {"answers", "elasticsearch"},
           {"probe", "/"}},
          {{"index", pattern, "${topic}", "The index or data stream."},
           {"id", pattern, "${topic}+${partition}+${offset}+${coalesce(timestamp, '')}",
            "The document ID. With `${key}`, the index holds the latest document of each key."},
           {"document", pattern, "${payload}", "JSON on one line, with placeholders."},
           {"action", choice, "index", "A data stream needs `create`.", "index create"}},
          tried,
          "OpenSearch 2.19"};
}

}  // namespace

std::vector<Preset> http_presets() {
  using enum Option::Kind;
  using enum Preset::Tried;
  const Driver* const sink = &http::sink_driver();
  constexpr std::string_view kOurs = "a test server that checks the documented format";
  constexpr Option kDatabase{"database", text, nullptr, "The table's database."},
      kTable{"table", text, nullptr, "The table, which must exist."},
      kProject{"project", text, nullptr, "The project ID."};
  std::vector<Preset> presets;
  presets.push_back({"webhook",
                     "A request for each message, or for many",
                     sink,
                     {{"batch.count", "100"}},
                     {},
                     itself,
                     "Python's HTTP server"});
  presets.push_back(search_preset("elasticsearch", "Documents in Elasticsearch, each once", stand_in));
  presets.push_back(search_preset("opensearch", "Documents in OpenSearch, each once", itself));
  presets.push_back({"clickhouse",
                     "Rows in ClickHouse",
                     sink,
                     {{"path", "/?query=INSERT INTO {{table}} FORMAT JSONEachRow&input_format_skip_unknown_fields=1"},
                      {"request", "lines"},
                      {"answers", "clickhouse"},
                      {"probe", "/?query=SELECT 1"},
                      {"most_messages", "100000"},
                      {"batch.count", "100000"},
                      {"batch.bytes", "8MiB"},
                      {"batch.time", "1s"}},
                     {{"table", text, nullptr, "The table, with its database if that is not `default`."},
                      {"time_unit", choice, "column",
                       "The unit of a plain number that is written as a time. `column`: the precision of its column.",
                       "column s ms us ns"},
                      values::kTimeZoneOption,
                      values::kRoundOption},
                     itself,
                     "ClickHouse 18.16"});
  presets.push_back({"doris",
                     "Rows in Apache Doris, by stream load",
                     sink,
                     {{"method", "PUT"},
                      {"path", "/api/{{database}}/{{table}}/_stream_load"},
                      {"request", "lines"},
                      {"redirects", "true"},
                      {"headers.Expect", "100-continue"},
                      {"headers.format", "json"},
                      {"headers.read_json_by_line", "true"},
                      {"headers.strict_mode", "true"},
                      {"answers", "doris"},
                      {"most_messages", "100000"},
                      {"batch.count", "100000"},
                      {"batch.bytes", "8MiB"},
                      {"batch.time", "1s"}},
                     {kDatabase, kTable},
                     stand_in,
                     kOurs});
  presets.push_back(
      {"splunk",
       "Events for Splunk's HTTP Event Collector",
       sink,
       {{"path", "/services/collector/event"},
        {"request", "lines"},
        {"token_scheme", "Splunk"},
        {"answers", "splunk"},
        {"most_bytes", "900KB"},
        {"body",
         R"({"time":${timestamp / 1000},"source":"{{source}}","sourcetype":"{{sourcetype}}","event":${payload}})"},
        {"probe", "/services/collector/health"}},
       {{"source", pattern, "${topic}", "The source of each event."},
        {"sourcetype", pattern, "_json", "The source type of each event."}},
       stand_in,
       kOurs});
  // Loki takes equal lines of the same time for one. It refuses lines that are much older than the newest of their
  // stream, so each partition is a stream of its own.
  presets.push_back(
      {"loki",
       "Lines in Grafana Loki",
       sink,
       {{"path", "/loki/api/v1/push"},
        {"request", "array"},
        {"envelope", R"({"streams":$messages})"},
        {"answers", "empty"},
        {"most_bytes", "2MiB"},
        {"body", R"({"stream":{{labels}},"values":[["${timestamp * 1000000 + offset mod 1000000}","{{line}}"]]})"}},
       {{"labels", pattern, R"({"topic":"${topic}","partition":"${partition}"})",
         "The labels, as a JSON object of strings."},
        {"line", pattern, "${payload}", "The log line."}},
       stand_in,
       kOurs});
  presets.push_back(
      {"slack",
       "Posts to a Slack incoming webhook",
       sink,
       {{"url", "{{webhook}}"}, {"body", R"({"text":"{{text}}"})"}, {"batch.count", "1"}},
       {{"webhook", secret, nullptr, "The webhook's URL."}, {"text", pattern, "${payload}", "The text to post."}},
       stand_in,
       kOurs});
  presets.push_back({"bigquery",
                     "Rows in Google BigQuery, by insertAll",
                     sink,
                     {{"url", "https://bigquery.googleapis.com"},
                      {"path", "/bigquery/v2/projects/{{project}}/datasets/{{dataset}}/tables/{{table}}/insertAll"},
                      {"probe", "/bigquery/v2/projects/{{project}}/datasets/{{dataset}}/tables/{{table}}"},
                      {"request", "array"},
                      {"envelope", R"({"skipInvalidRows":true,"rows":$messages})"},
                      {"body", R"({"insertId":"${md5(topic)}+${partition}+${offset}+${timestamp}","json":${payload}})"},
                      {"answers", "bigquery"},
                      {"most_messages", "500"}},
                     {kProject, {"dataset", text, nullptr, "The table's dataset."}, kTable},
                     stand_in,
                     kOurs});
  presets.push_back({"pubsub",
                     "Messages for Google Pub/Sub",
                     sink,
                     {{"url", "https://pubsub.googleapis.com"},
                      {"path", "/v1/projects/{{project}}/topics/{{topic}}:publish"},
                      {"request", "array"},
                      {"envelope", R"({"messages":$messages})"},
                      {"answers", "pubsub"},
                      {"most_messages", "1000"},
                      {"body", R"({"data":"${base64_encode(payload)}","attributes":{{attributes}}})"}},
                     {kProject,
                      {"topic", text, nullptr, "The Pub/Sub topic."},
                      {"attributes", pattern, R"({"key":"${key}"})", "The attributes, as a JSON object of strings."}},
                     stand_in,
                     kOurs});
  presets.push_back({"snowpipe",
                     "Rows in Snowflake, by an elastic channel of Snowpipe Streaming",
                     sink,
                     {{"path", "/v2/streaming/data/databases/{{database}}/schemas/{{schema}}/tables/{{table}}/rows"},
                      {"content_type", "application/x-ndjson"},
                      {"request", "lines"},
                      {"compression", "gzip"},
                      {"most_bytes", "3900KB"},
                      {"batch.count", "10000"},
                      {"batch.bytes", "3MiB"},
                      {"batch.time", "1s"}},
                     {kDatabase, {"schema", text, "PUBLIC", "The table's schema."}, kTable},
                     stand_in,
                     kOurs});
  presets.push_back({"http-source",
                     "The responses of a URL, polled with a cursor",
                     &http::poll_driver(),
                     {},
                     {},
                     itself,
                     "Python's HTTP server"});
  presets.push_back({"webhook-source",
                     "Webhook calls, acknowledged when they are durable",
                     &http::webhook_driver(),
                     {},
                     {},
                     itself,
                     "Python's HTTP client"});
  return presets;
}

}  // namespace braid::connect
