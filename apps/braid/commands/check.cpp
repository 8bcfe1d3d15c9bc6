// Braid, Apache-2.0.
//
// `braid check ...`, for scripts and monitors: one line and an exit code. A figure that is not known fails its limit.
#include "apps/braid/commands.hpp"

namespace braid::cli {
namespace {

class Check {
 public:
  explicit Check(Call& call) : call_(call) {}

  /// `limit` is in the unit of the figure; `option` may not be given.
  void hold(const Json& thing, const char* figure, const char* option, double limit) {
    const Json& value = member_of(thing, figure);
    figures_.emplace_back(figure, value);
    if (!call_.has(option)) return;
    const double number = value.get<double>() ? *value.get<double>() : static_cast<double>(number_of(thing, figure));
    if (value == Json() || (std::string_view(option).starts_with("min") ? number < limit : number > limit))
      problems_.push_back(std::string(figure) + " is " + (value == Json() ? "not known" : text_of(value)) + " (--" +
                          option + " " + call_.text(option) + ")");
  }
  void hold_count(const Json& thing, const char* figure, const char* option) {
    hold(thing, figure, option, static_cast<double>(call_.number(option, 0, 0, INT64_MAX)));
  }
  void hold_seconds(const Json& thing, const char* figure, const char* option) {
    hold(thing, figure, option, static_cast<double>(call_.duration_ms(option, 0)) / 1000);
  }
  void note_problem(Json problem) { problems_.push_back(std::move(problem)); }

  void report() {
    std::string line = problems_.empty() ? "ok" : "failed";
    for (const Json& problem : problems_)
      line.append(&problem == &problems_.front() ? ": " : "; ").append(text_of(problem));
    if (!figures_.empty()) line += " | " + text_of(figures_);
    call_.say(Json::Object{{"ok", problems_.empty()}, {"problems", problems_}, {"figures", figures_}}, line);
    if (!problems_.empty()) call_.exit_code = exit_code::unhealthy;
  }

 private:
  Call& call_;
  Json::Object figures_;
  Json::Array problems_;
};

}  // namespace

void check_ready(Call& call) {
  Check check(call);
  const AdminClient::Answer answer = call.admin().exchange("GET", "/readyz");
  const Json said = parse_json(answer.body).value_or({});
  for (const Json& problem : said.items("problems")) check.note_problem(problem);
  if (said.text("status") != "ok" && said.items("problems").empty()) check.note_problem("it is not ready");
  check.report();
}

void check_group(Call& call) {
  Check check(call);
  const Json answer = call.ask("GET", "/api/v1/groups/" + escape_path(call.operands[0]));
  const Json& group = member_of(answer, "group");
  check.hold_count(group, "lag", "max-lag");
  check.hold_seconds(group, "lag_seconds", "max-age");
  check.hold_count(group, "members", "min-members");
  check.report();
}

void check_queue(Call& call) {
  Check check(call);
  const Json answer =
      call.ask("GET", "/api/queues/" + escape_path(call.text("vhost", "/")) + "/" + escape_path(call.operands[0]));
  check.hold_count(answer, "messages", "max-messages");
  // Where nothing waits, nothing has waited too long.
  if (number_of(answer, "messages_ready") != 0) check.hold_seconds(answer, "head_message_age_seconds", "max-age");
  check.hold_count(answer, "consumers", "min-consumers");
  check.report();
}

void check_connector(Call& call) {
  Check check(call);
  const Json connector = call.ask("GET", "/ext/connect/v1/connectors/" + escape_path(call.operands[0]));
  if (const std::string state = connector.text("state"), error = connector.text("error"); state != "running")
    check.note_problem("it is " + state + (error.empty() ? "" : ": " + error));
  if (member_of(connector, "expiring") != Json() && number_of(connector, "expiring") > 0)
    check.note_problem("retention will soon delete messages that it has not written");
  check.hold_count(connector, "lag", "max-lag");
  check.hold_count(connector, "dead_letters", "max-dead-letters");
  check.report();
}

}  // namespace braid::cli
