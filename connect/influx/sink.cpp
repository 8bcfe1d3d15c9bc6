// Braid, Apache-2.0.
//
// Line protocol over HTTP. Servers take what they can of a request and refuse the rest; halving finds that, and what
// is written again meanwhile replaces itself.
#include "connect/http/answers.hpp"
#include "connect/influx/line.hpp"
#include "connect/influx/presets.hpp"

namespace braid::connect::influx {
namespace {

class InfluxSink final : public http::BulkSink {
 public:
  explicit InfluxSink(const Task& task) : BulkSink(task, {5000, 4 << 20}), lines_(task) {
    tombstones_ = Tombstones::skipped;
    // No lines: that asks for the log-in and the database. Some servers refuse it for being empty.
    const http::HttpAnswer answer = post("");
    if (answer.status != 400) http::expect_silence(answer);
  }

 private:
  http::HttpAnswer post(std::string body) const {
    const Options& options = task_.options;
    http::HttpRequest request{"POST",
                              http::address_of(options.text("url"), options.text("path")),
                              {"Content-Type: text/plain; charset=utf-8", "Expect:"}};
    if (const std::string login = http::plain_authorization(options); !login.empty())
      request.headers.push_back("Authorization: " + login);
    if (options.text("compression") == "gzip") body = http::gzipped(body, request);
    return http::exchange(task_, std::move(request), body);
  }

  http::Piece piece_of(const ItemView& item) override { return {lines_.line_of(item) + '\n'}; }

  http::Leftover send_request(http::Pieces pieces) override {
    const http::HttpAnswer answer = post(http::joined(pieces, ""));
    if (answer.status == 400 || answer.status == 413 || answer.status == 422) throw Refused(http::summary_of(answer));
    if (answer.status == 429) return http::put_off_by(answer, pieces.size());
    http::expect_silence(answer);
    return {};
  }

  LineWriter lines_;
};

const Driver& driver() {
  using enum Option::Kind;
  static constexpr Option kOwn[] = {
      {"url", text, nullptr, "The server's URL."},
      {"path", text, "/write", "The path after `url`. Times are in nanoseconds."},
      {"measurement", pattern, "${topic}", "The measurement or table."},
      {"tags.*", pattern, "", "The tags. Empty tags are omitted."},
      {"fields.*", pattern, "",
       "The fields. If none is set: the payload's fields except tags and `time`, or the payload as `value`."},
      {"integers", text, "", "The fields that are integers. All other numbers are floats."},
      {"time", pattern, "", "The time, as a number or in RFC 3339 format. Empty: the message's timestamp."},
      values::kTimeUnitOption,
      values::kTimeZoneOption,
      values::kRoundOption,
      {"server", choice, "influxdb",
       "The kind of server. QuestDB keeps only microseconds, and VictoriaMetrics only numbers.",
       "influxdb questdb victoriametrics"},
      {"compression", choice, "none", "The compression of requests.", "none gzip"}};
  static const std::vector<Option> options = http::with_login_options({std::begin(kOwn), std::end(kOwn)});
  static const Driver driver{
      .family = "Influx line protocol",
      .about = "Points in a time series database",
      .options = options,
      .open_sink = [](const Task& task) -> std::unique_ptr<Sink> { return std::make_unique<InfluxSink>(task); },
      .check = http::check_plain_login};
  return driver;
}

}  // namespace
}  // namespace braid::connect::influx

namespace braid::connect {

std::vector<Preset> influx_presets() {
  using enum Preset::Tried;
  const Driver* const driver = &influx::driver();
  constexpr Option kDatabase{"database", Option::Kind::text, nullptr, "The destination of the points."};
  constexpr std::string_view kBehindOurs = "InfluxDB 1.6, behind a check of path and token";
  std::vector<Preset> presets;
  presets.push_back({"influxdb",
                     "Points in InfluxDB 1",
                     driver,
                     {{"path", "/write?db={{database}}"}},
                     {kDatabase},
                     itself,
                     "InfluxDB 1.6"});
  presets.push_back({"influxdb2",
                     "Points in InfluxDB 2 or Cloud",
                     driver,
                     {{"path", "/api/v2/write?org={{org}}&bucket={{bucket}}&precision=ns"}, {"token_scheme", "Token"}},
                     {{"org", Option::Kind::text, nullptr, "The bucket's organization."},
                      {"bucket", Option::Kind::text, nullptr, "The destination of the points."}},
                     stand_in,
                     kBehindOurs});
  presets.push_back({"influxdb3",
                     "Points in InfluxDB 3",
                     driver,
                     {{"path", "/api/v3/write_lp?db={{database}}&precision=nanosecond"}},
                     {kDatabase},
                     stand_in,
                     kBehindOurs});
  presets.push_back({"victoriametrics",
                     "Samples in VictoriaMetrics",
                     driver,
                     {{"path", "/write?precision=ns"}, {"server", "victoriametrics"}},
                     {},
                     itself,
                     "VictoriaMetrics 1.79"});
  presets.push_back({"questdb",
                     "Rows in QuestDB",
                     driver,
                     {{"path", "/write?precision=n"}, {"server", "questdb"}},
                     {},
                     itself,
                     "QuestDB 8.2"});
  presets.push_back({"greptimedb",
                     "Rows in GreptimeDB",
                     driver,
                     {{"path", "/v1/influxdb/write?db={{database}}&precision=ns"}},
                     {kDatabase},
                     stand_in,
                     kBehindOurs});
  return presets;
}

}  // namespace braid::connect
