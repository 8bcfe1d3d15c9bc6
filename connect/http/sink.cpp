// Braid, Apache-2.0.
//
// Requests from templates: one for each message, or one for as many as follow each other with the same path and
// headers.
#include "config/units.hpp"
#include "connect/database/values.hpp"
#include "connect/http/answers.hpp"
#include "connect/http/clickhouse.hpp"
#include "connect/http/drivers.hpp"
#include "connect/http/endpoint.hpp"
#include "connect/http/templates.hpp"
#include "rules/json_text.hpp"

namespace braid::connect::http {
namespace {

constexpr std::string_view kMessagesMark = "$messages";

class HttpSink final : public BulkSink {
 public:
  explicit HttpSink(const Task& task)
      : BulkSink(task, limits_of(task.options)),
        options_(task.options),
        endpoint_(task),
        path_(options_.text("path")),
        body_(options_.text("body"), options_.flag("escape") ? options_.text("content_type") : ""),
        identity_(options_.text("identity")),
        headers_(patterns_below(options_, "headers")) {
    if (options_.text("content_type").find("json") != std::string::npos) json_body_.emplace(options_.text("body"));
    const std::string& probe = options_.text("probe");
    const HttpAnswer answer = endpoint_.ask({probe.empty() ? nullptr : "GET", probe});
    // These servers answer wrong credentials with 401, and a key that may only write with 403.
    const std::string& server = options_.text("answers");
    const bool may_only_write = answer.status == 403 && (server == "elasticsearch" || server == "bigquery");
    if (!probe.empty() && !may_only_write) expect_done(answer);
    if (json_body_ && ClickHouseTable::applies_to(options_)) {
      table_.emplace(task);
      tombstones_ = Tombstones::skipped;
    }
  }

 private:
  static Limits limits_of(const Options& options) {
    return {options.text("request") == "each" ? 1 : static_cast<std::size_t>(options.number("most_messages")),
            static_cast<std::size_t>(options.number("most_bytes"))};
  }

  /// A column may have been added for a new field.
  void begin_batch() override {
    if (table_) table_->describe(endpoint_);
  }

  std::string text_of(const ItemView& item) const {
    if (!json_body_) return body_.text_of(item);
    if (!table_ || !table_->has_columns()) return json_body_->json_of(item);
    if (is_body_payload_) return table_->row_of(database::fields_of(item.document()));
    std::string types;
    const std::string row = json_body_->json_of(item, &types);
    // A template may write several rows, or JSON that only the server reads.
    if (!rules::check_document(row).empty()) return row;
    return table_->row_of(database::fields_of(read_document(row, types)));
  }

  HttpAnswer post(HttpRequest request, const std::string& body, Pieces pieces) {
    if (options_.text("answers") != "clickhouse") return endpoint_.ask(std::move(request), body);
    const std::string path = request.url + std::string(table_ ? table_->settings() : "");
    for (;;) {
      request.url = deduplication_.with_setting(task_, path, items_, pieces);
      if (HttpAnswer answer = endpoint_.ask(request, body); !deduplication_.falls_back(task_, answer)) return answer;
    }
  }

  /// Its route is the path, and then the headers.
  Piece piece_of(const ItemView& item) override {
    database::expect_own_key(identity_, item);
    Piece piece{text_of(item)};
    piece.route.push_back(path_of(path_, item));
    for (const auto& [name, pattern] : headers_) {
      const std::string value = pattern.text(item);
      if (value.find_first_of(std::string_view("\r\n\0", 3)) != value.npos || value.size() > 8000)
        throw Refused("the header " + name + " would have a line break, or be too long");
      piece.route.push_back(name + ": " + value);
    }
    return piece;
  }

  std::string body_of(Pieces pieces) const {
    const std::string& request = options_.text("request");
    const std::string messages =
        request == "array" ? '[' + joined(pieces, ",") + ']' : joined(pieces, "\n") + (request == "lines" ? "\n" : "");
    return with_marks_replaced(options_.text("envelope"), kMessagesMark, messages);
  }

  Leftover send_request(Pieces pieces) override {
    const std::vector<std::string>& route = pieces[0]->route;
    HttpRequest request{options_.text("method").c_str(), route[0], {route.begin() + 1, route.end()}};
    request.headers.push_back("Content-Type: " + options_.text("content_type"));
    // Else libcurl asks first, and waits a second for servers that do not answer that.
    if (!options_.flag("redirects")) request.headers.emplace_back("Expect:");
    std::string body = body_of(pieces);
    if (options_.text("compression") == "gzip") body = gzipped(body, request);
    const HttpAnswer answer = post(std::move(request), body, pieces);
    if (auto left = read_answer(options_.text("answers"), answer, pieces.size())) return std::move(*left);
    for (const std::string_view status : formats::parts_of(options_.text("dead_statuses"), " ,"))
      if (parse_integer(status) == answer.status) throw Refused(summary_of(answer));
    if (answer.status == 429 || (!answer.is_done() && answer.retry_after_s > 0))
      return put_off_by(answer, pieces.size());
    expect_done(answer);
    return {};
  }

  const Options& options_;
  Endpoint endpoint_;
  const Pattern path_;
  const TextTemplate body_;
  const Pattern identity_;
  const bool is_body_payload_ = options_.text("body") == "${payload}";
  std::optional<ClickHouseTable> table_;
  ClickHouseDeduplication deduplication_;
  std::optional<JsonTemplate> json_body_;
  const std::vector<std::pair<std::string, Pattern>> headers_;
};

Complaint check_sink(const Options& options) {
  if (options.text("envelope").find(kMessagesMark) == std::string::npos)
    return {{"envelope", "must contain $messages"}};
  for (const std::string_view word : formats::parts_of(options.text("dead_statuses"), " ,"))
    if (const std::int64_t status = parse_integer(word).value_or(0); status < 300 || status > 599)
      return {{"dead_statuses", "'" + std::string(word) + "' is not a status from 300 to 599"}};
  return Endpoint::check(options);
}

}  // namespace

const Driver& sink_driver() {
  using enum Option::Kind;
  static constexpr Option kOwn[] = {
      {"url", text, nullptr, "The server's URL. Messages cannot change it."},
      {"path", pattern, "", "The path after `url`, with an optional query."},
      {"method", choice, "POST", "The HTTP method.", "POST PUT PATCH DELETE"},
      {"headers.*", pattern, "", "The request headers."},
      {"content_type", text, "application/json",
       "The content type. The values in `body` are escaped for JSON, XML, HTML or a form, according to it."},
      {"escape", flag, "true",
       "If false, values go unescaped into XML, HTML and forms, so a publisher can add markup or fields."},
      {"body", pattern, "${payload}", "The template for each message."},
      {"identity", pattern, "",
       "The key that `body` gives the message. A message that lacks a part of it becomes a dead letter."},
      {"request", choice, "each", "One request per message, or many messages per request: as lines or as a JSON array.",
       "each lines array"},
      {"envelope", text, "$messages", "The template for the whole body. `$messages` stands for the messages."},
      {"most_messages", integer, "10000", "The maximum number of messages per request.", {}, 1},
      {"most_bytes", size, "8MiB", "The maximum size of the messages in a request, before compression.", {}, 1},
      {"compression", choice, "none", "The compression of the body.", "none gzip"},
      {"dead_statuses", text, "400 413 422", "Statuses that produce dead letters. All others except 2xx are retried."},
      {"answers", choice, "status", "How response bodies are checked for errors. `empty`: they must have no body.",
       "status empty elasticsearch clickhouse doris splunk bigquery pubsub"},
      {"probe", text, "", "A path that must answer a GET with 2xx. Empty: the probe only connects."}};
  static const std::vector<Option> options = Endpoint::options_with({std::begin(kOwn), std::end(kOwn)});
  static const Driver driver{
      .family = "HTTP",
      .about = "Requests from templates",
      .options = options,
      .open_sink = [](const Task& task) -> std::unique_ptr<Sink> { return std::make_unique<HttpSink>(task); },
      .check = check_sink};
  return driver;
}

}  // namespace braid::connect::http
