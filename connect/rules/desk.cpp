// Braid, Apache-2.0.
//
// The extension's one shard: it keeps the rules, and answers under /ext/rules/v1 (docs/rules.md has the calls). A
// change is answered when it is committed and every loop of the node goes by it.
//
// The shard is created for the first rule. Until then a desk without a shard answers, as if there were no rules.
#include <algorithm>
#include <charconv>
#include <set>

#include "connect/built_in.hpp"
#include "connect/driver/inbox.hpp"
#include "connect/rules/health.hpp"
#include "connect/rules/live.hpp"
#include "connect/rules/runner.hpp"
#include "connect/rules/totals.hpp"
#include "connect/rules/trial.hpp"
#include "connect/runtime/replacing.hpp"
#include "model/tenant.hpp"
#include "model/text_search.hpp"

namespace braid::connect::ruling {
namespace {

constexpr std::size_t kMostRules = 10'000, kMostAtOnce = 16, kMostListed = 1000;
constexpr std::int64_t kLookAgainMs = 2, kLongestLookMs = 10'000;
constexpr std::string_view kRulesPath = "/v1/rules";

using Respond = std::function<void(ext::Response)>;

ext::Response answer_of(Json::Object body, int status = 200) {
  return {status, to_json(std::move(body)), true};
}
ext::Response refusal_of(int status, const char* code, std::string detail, Json::Object more = {}) {
  more.insert(more.begin(), {{"code", code}, {"detail", std::move(detail)}});
  return answer_of(std::move(more), status);
}
ext::Response refusal_of(const FileMistake& it) {
  return refusal_of(400, "invalid_rule",
                    "line " + std::to_string(it.line) + ", column " + std::to_string(it.column) + ": " + it.text,
                    {{"line", it.line}, {"column", it.column}, {"excerpt", it.excerpt}});
}
ext::Response refusal_of(const ext::Status& status) {
  const bool is_passing = status.code >= ext::Status::Code::unavailable;
  return refusal_of(is_passing ? 503 : 400, is_passing ? "unavailable" : "refused", status.text);
}
ext::Response no_such_rule() {
  return refusal_of(404, "unknown_rule", "there is no rule of that name");
}

template <class Number>
Number number_or(std::string_view text, Number otherwise) {
  std::from_chars(text.data(), text.data() + text.size(), otherwise);
  return otherwise;
}

/// Returns where the rule sends messages. A star stands for each placeholder in a name.
Json::Array targets_json(const Rule& rule) {
  Json::Array targets;
  for (const Action& action : rule.actions) {
    if (!action.target) continue;
    std::string name;
    for (const std::string& literal : action.target->literals()) name.append(literal).append("*");
    name.pop_back();
    const char* const kind = action.kind == Action::Kind::publish  ? "mqtt"
                             : action.kind == Action::Kind::append ? "topic"
                                                                   : "connector";
    targets.push_back(Json::Object{{"kind", kind}, {"name", name}});
  }
  return targets;
}

Json::Object json_of_entry(const std::string& name, const Entry& entry, const ClusterFigures& figures,
                           bool is_restricted) {
  const RuleTotals totals = figures.of(name, entry);
  const std::string& failure = totals.last_failure;  // It can quote a message.
  Json::Array from;
  for (const rules::Origin& each : entry.rule ? entry.rule->statement.origins() : std::span<const rules::Origin>())
    from.push_back(entry.rule->statement.source().substr(each.place.offset + 1, each.place.length - 2));
  return {{"name", name},
          {"targets", entry.rule ? targets_json(*entry.rule) : Json::Array()},
          {"state", !entry.rule          ? "broken"
                    : entry.is_enabled() ? "enabled"
                                         : "disabled"},
          {"tenant", entry.rule ? entry.rule->tenant : ""},
          {"about", entry.rule ? entry.rule->about : ""},
          {"from", std::move(from)},
          {"passed", totals.counts[Figures::passed]},
          {"failed", totals.counts[Figures::failed]},
          {"sent", totals.counts[Figures::sent]},
          {"not_json", totals.counts[Figures::not_json]},
          {"failing", totals.is_failing},
          {"last_failure", !entry.rule                         ? entry.mistake
                           : is_restricted && !failure.empty() ? ext::kWithheld
                                                               : failure}};
}

class Desk {
 public:
  /// The desk of the node. It passes requests on to the shard, once that exists.
  Desk(ext::Host& host, std::shared_ptr<Shelf> shelf) : host_(host), shelf_(std::move(shelf)), workshop_(host) {
    take_requests();
  }
  Desk(ext::Shard& shard, std::shared_ptr<Shelf> shelf)
      : host_(shard), shard_(&shard), shelf_(std::move(shelf)), workshop_(shard) {
    take_requests();
  }

 private:
  using BookRef = std::shared_ptr<const Book>;
  /// The rules of a request, and what stores the message of each of their tests.
  struct File {
    Replacing replacing;
    std::vector<Rule> rules;
    std::vector<std::vector<std::string>> stored_in = {};
  };
  using FileRef = std::shared_ptr<const File>;

  ext::BuiltInBroker& broker() { return ext::BuiltInBroker::of(host_.broker()); }

  void take_requests() {
    host_.on_request([this](const ext::Request& request, const Respond& respond) {
      if (request.method == kReportFigures) return report(respond);
      if (!shard_ && broker().shards() != 0) return pass_on(request, respond);
      if (open_ == kMostAtOnce)
        return respond(refusal_of(503, "unavailable", "too many requests about rules are open"));
      ++open_;
      const Respond counted = [this, respond](ext::Response response) { --open_, respond(std::move(response)); };
      if (!shard_) return route(request, std::make_shared<const Book>(), counted);
      when_in_force(counted, [this, request, counted](const BookRef& book) { route(request, book, counted); });
    });
  }

  void report(const Respond& respond) {
    const BookRef book = shelf_->in_force();
    if (!book) return respond(refusal_of(503, "unavailable", "the rules are starting"));
    answer_elsewhere(respond, [book](const Circumstances&) { return report_figures(*book); });
  }

  /// What `work` makes of the figures of all nodes, on the other thread, is the answer.
  void answer_with_figures(const Respond& respond, const std::function<ext::Response(const ClusterFigures&)>& work) {
    const auto with = [=, this](std::vector<ext::Response> reports) {
      answer_elsewhere(respond,
                       [work, all = std::move(reports)](const Circumstances&) { return work(ClusterFigures(all)); });
    };
    shard_ ? broker().ask_other_nodes(kReportFigures, "/", with) : with({});
  }

  void pass_on(const ext::Request& request, const Respond& respond) {
    broker().ask("rules", 0, request, [respond](ext::Response answer) {
      respond(answer.is_json ? std::move(answer) : refusal_of(503, "unavailable", "the rules are starting; try again"));
    });
  }

  /// All that is committed.
  void when_in_force(const Respond& respond, const std::function<void(const BookRef&)>& then,
                     std::int64_t waited_ms = 0) {
    const auto stored = shard_->state().find(kGenerationKey);
    const BookRef book = shelf_->in_force();
    if (book && (stored == shard_->state().end() || book->generation >= number_or<std::int64_t>(stored->second, 0)))
      return then(book);
    if (waited_ms >= kLongestLookMs)
      return respond(refusal_of(503, "unavailable", "the stored rules have not been applied yet"));
    host_.after(kLookAgainMs, [=, this] { when_in_force(respond, then, waited_ms + kLookAgainMs); });
  }

  void route(const ext::Request& request, const BookRef& book, const Respond& respond) {
    const std::string call = request.method + " " + request.path;
    const bool is_restricted = request.headers.contains(ext::kRestrictedHeader);
    if (call == "POST /v1/apply" && !shard_)
      return broker().create_shards(
          [=, this](const ext::Status& status) { status ? pass_on(request, respond) : respond(refusal_of(status)); });
    if (call == "GET /v1/rules") return list(request.query, is_restricted, book, respond);
    if (call == "GET /v1/explain") return explain_by_query(request.query, book, respond);
    if (call == "POST /v1/apply" || call == "POST /v1/test" || call == "POST /v1/explain")
      return with_body(request, book, respond);
    if (request.path.starts_with(std::string(kRulesPath) + "/")) {
      const std::string rest = request.path.substr(kRulesPath.size() + 1), name = rest.substr(0, rest.find('/'));
      const std::string verb = request.method + rest.substr(name.size());
      const auto found = book->entries.find(name);
      if (found == book->entries.end()) return respond(no_such_rule());
      if (verb == "GET")
        return answer_with_figures(respond, [book, found, is_restricted](const ClusterFigures& figures) {
          Json::Object shown = json_of_entry(found->first, found->second, figures, is_restricted);
          shown.emplace_back("text", found->second.text());
          return answer_of(std::move(shown));
        });
      if (verb == "DELETE") return change_one(name, 0, respond);
      if (verb == "POST/enable" || verb == "POST/disable")
        return change_one(name, verb == "POST/enable" ? kEnabled : kDisabled, respond);
    }
    respond(refusal_of(404, "not_found", "rules have no such call"));
  }

  /// What `work` makes on the other thread is the answer.
  void answer_elsewhere(const Respond& respond, std::function<ext::Response(const Circumstances&)> work) {
    const auto response = std::make_shared<ext::Response>();
    workshop_.run([response, work](const Circumstances& circumstances) { *response = work(circumstances); },
                  [response, respond] { respond(std::move(*response)); });
  }

  void list(std::map<std::string, std::string> query, bool is_restricted, const BookRef& book, const Respond& respond) {
    const std::size_t limit = std::clamp<std::size_t>(number_or(query["limit"], kMostListed), 1, kMostListed);
    answer_with_figures(respond, [book, limit, is_restricted, search = query["search"],
                                  after = query["after"]](const ClusterFigures& figures) {
      Json::Array page;
      Json next;
      std::int64_t total = 0;
      for (const auto& [name, entry] : book->entries) {
        if (!contains_ignoring_case(name, search) || (++total, name <= after)) continue;
        page.size() < limit ? page.push_back(json_of_entry(name, entry, figures, is_restricted))
                            : void(next = page.back().text("name"));
      }
      return answer_of({{"rules", std::move(page)}, {"total", total}, {"next", std::move(next)}});
    });
  }

  // -- trying
  // -----------------------------------------------------------------------------------------------------------

  std::string topic_storing(const Json& message, const std::string& tenant) {
    if (message.find("event") || (message.find("exchange") && message.text("exchange") != "amq.topic")) return {};
    const std::string name = name_of_routing_key(message.text("exchange"), message.text("topic"));
    const std::string whole = name.empty() ? "" : host_.broker().topic_storing(whole_mqtt_name(tenant, name));
    return std::string(name_within(tenant, whole).value_or(""));
  }
  Written written(const Json& message, const std::string& tenant) {
    Written made = written_down(message, tenant, host_.time_ms());
    made.stored_in = topic_storing(message, tenant);
    return made;
  }

  void explain_by_query(std::map<std::string, std::string> query, const BookRef& book, const Respond& respond) {
    Json::Object fields{{"topic", query["topic"]}};
    for (const char* name : {"exchange", "key", "payload", "username"})
      if (query.contains(name)) fields.emplace_back(name, query[name]);
    Written message = written(std::move(fields), query["tenant"]);
    if (query.contains("stored_in")) message.stored_in = query["stored_in"];
    for (std::string_view rest = query["queues"]; !rest.empty();)
      rest.remove_prefix(
          std::min(rest.size(), message.queues.emplace_back(rest.substr(0, rest.find('\n'))).size() + 1));
    explain_message(std::move(message), query.contains("payload"), book, respond);
  }
  void explain_message(Written message, bool has_payload, const BookRef& book, const Respond& respond) {
    answer_elsewhere(respond, [=](const Circumstances& circumstances) {
      return answer_of({{"rules", explain(*book, message, has_payload, circumstances)}});
    });
  }

  /// The body is read on the other thread, and the rules in it.
  void with_body(const ext::Request& request, const BookRef& book, const Respond& respond) {
    struct Read {
      Json body;
      File file;
      std::optional<ext::Response> refusal;
    };
    const auto read = std::make_shared<Read>();
    const auto work = [read, book, text = request.body, path = request.path](const Circumstances&) {
      read->body = parse_json(text).value_or({});
      const auto stored = book->entries.find(read->body.text("name"));
      const bool is_by_name = path == "/v1/test" && read->body.find("name");
      if (!read->body.get<Json::Object>())
        return void(read->refusal = refusal_of(400, "invalid_request", "expected a JSON object"));
      if (is_by_name && stored == book->entries.end()) return void(read->refusal = no_such_rule());
      if (path == "/v1/explain") return;
      auto found = read_rules(is_by_name ? std::string(stored->second.text()) : read->body.text("text"));
      found ? void(read->file.rules = std::move(*found)) : void(read->refusal = refusal_of(found.error()));
    };
    workshop_.run(work, [=, this, path = request.path, replacing = Replacing(request)] {
      if (read->refusal) return respond(*read->refusal);
      const Json* const message = read->body.find("message");
      if (message ? !message->get<Json::Object>() : path == "/v1/explain")
        return respond(refusal_of(400, "invalid_request", "expected a 'message' with its fields"));
      if (path == "/v1/explain")
        return explain_message(written(*message, read->body.text("tenant")), message->find("payload") != nullptr, book,
                               respond);
      for (const Rule& rule : read->file.rules) {
        std::vector<std::string>& topics = read->file.stored_in.emplace_back();
        for (const RuleTest& test : rule.tests) topics.push_back(topic_storing(test.message, rule.tenant));
      }
      read->file.replacing = replacing;
      const FileRef file(read, &read->file);
      if (path == "/v1/test" && message) return try_message(file, *message, respond);
      test(file, path == "/v1/apply", respond);
    });
  }

  void try_message(const FileRef& file, const Json& message, const Respond& respond) {
    std::map<std::string, Written> by_tenant;
    for (const Rule& rule : file->rules)
      if (!by_tenant.contains(rule.tenant)) by_tenant.emplace(rule.tenant, written(message, rule.tenant));
    answer_elsewhere(respond, [file, by_tenant](const Circumstances& circumstances) {
      Json::Array results;
      for (const Rule& rule : file->rules) results.push_back(try_rule(rule, by_tenant.at(rule.tenant), circumstances));
      return answer_of({{"results", std::move(results)}});
    });
  }

  void test(const FileRef& file, bool then_applies, const Respond& respond) {
    const Respond tested = [=, this](const ext::Response& response) {
      if (!then_applies || response.status != 200) return respond(response);
      const auto topics = std::make_shared<std::set<std::string>>();
      for (const Rule& rule : file->rules)
        for (const Action& action : rule.actions) topics->insert(rule.fixed_topic(action));
      topics->erase("");
      make_topics(topics, respond, [=, this] { store(file, respond); });
    };
    answer_elsewhere(tested, [file, then_applies](const Circumstances& circumstances) {
      Json::Array results;
      for (std::size_t i = 0; i < file->rules.size(); ++i)
        for (Json& each : run_tests(file->rules[i], file->stored_in[i], circumstances)) {
          if (then_applies && *each.find("passed") == Json(false))
            return refusal_of(400, "failed_test",
                              "the test in line " + to_json(*each.find("line")) + " fails: " + each.text("why"));
          results.push_back(std::move(each));
        }
      return answer_of({{"tests", std::move(results)}});
    });
  }

  // -- changing
  // ---------------------------------------------------------------------------------------------------------

  void make_topics(const std::shared_ptr<std::set<std::string>>& topics, const Respond& respond,
                   const std::function<void()>& then) {
    while (!topics->empty() && host_.partitions(*topics->begin()) > 0) topics->erase(topics->begin());
    if (topics->empty()) return then();
    const std::string name = topics->extract(topics->begin()).value();
    host_.create_topic(name, kInboxPartitions, [=, this](const ext::Status& status) {
      status ? make_topics(topics, respond, then)
             : respond(refusal_of({status.code, "the topic " + name + ": " + status.text}));
    });
  }

  /// `fill` changes nothing when it refuses.
  void commit(std::function<ext::Response(ext::Transaction&)> fill, const Respond& respond) {
    const auto response = std::make_shared<ext::Response>();
    shard_->commit(
        [response, fill](ext::Transaction& transaction) {
          if ((*response = fill(transaction)).status != 200) return;
          const auto before = number_or<std::int64_t>(transaction.get(kGenerationKey).value_or(""), 0);
          transaction.put(std::string(kGenerationKey), std::to_string(before + 1));
        },
        [=, this](const ext::Status& status) {
          if (!status) return respond(refusal_of(status));
          when_in_force(respond, [=, this](const BookRef& book) {
            broker().await_applied(book->generation, [=](const ext::Status& applied) {
              respond(applied ? *response : refusal_of(applied));
            });
          });
        });
  }

  void store(const FileRef& file, const Respond& respond) {
    commit(
        [this, file](ext::Transaction& transaction) {
          std::size_t count = shard_->state().size() - shard_->state().count(kGenerationKey);
          for (const Rule& rule : file->rules) count += 1 - shard_->state().count(std::string(kRulePrefix) + rule.name);
          if (count > kMostRules) return refusal_of(400, "refused", "there may be at most 10,000 rules");
          for (const Rule& rule : file->rules)
            if (!file->replacing.allows(rule.name) && transaction.get(std::string(kRulePrefix) + rule.name))
              return refusal_of(409, "exists", "there is a rule '" + rule.name + "' already");
          Json::Array changes;
          for (const Rule& rule : file->rules) {
            const std::string key = std::string(kRulePrefix) + rule.name;
            const auto before = transaction.get(key);
            const std::string value =
                (rule.enabled.value_or(!before || before->front() == kEnabled) ? kEnabled : kDisabled) + rule.text;
            if (value != before) transaction.put(key, value);
            changes.push_back(Json::Object{{"name", rule.name},
                                           {"change", !before           ? "created"
                                                      : value == before ? "unchanged"
                                                                        : "changed"}});
          }
          return answer_of({{"rules", std::move(changes)}});
        },
        respond);
  }

  /// To kEnabled or kDisabled; with 0 it goes.
  void change_one(const std::string& name, char to, const Respond& respond) {
    commit(
        [name, to](ext::Transaction& transaction) {
          const std::string key = std::string(kRulePrefix) + name;
          const auto before = transaction.get(key);
          if (!before) return no_such_rule();
          transaction.put(key, to == 0 ? std::nullopt : std::optional(to + before->substr(1)));
          return answer_of({{"name", name}, {"state", to == 0 ? "deleted" : to == kEnabled ? "enabled" : "disabled"}});
        },
        respond);
  }

  ext::Host& host_;
  ext::Shard* const shard_ = nullptr;  ///< Null for the desk of the node.
  const std::shared_ptr<Shelf> shelf_;
  Workshop workshop_;
  std::size_t open_ = 0;  ///< requests
};

}  // namespace
}  // namespace braid::connect::ruling

void braid::connect::define_rules(ext::Definition& it) {
  it.describe("Runs SQL rules on published messages");
  it.go_on_when_slow();
  it.fail_closed();
  const auto shelf = std::make_shared<ruling::Shelf>();
  ext::Metric* const failing = &it.gauge("failing", "Enabled rules that cannot be read, or that keep failing.");
  it.on_each_loop([shelf, failing](ext::Host& host) {
    host.keep<ruling::Runner>(host, shelf);
    if (host.index() == 0) host.keep<ruling::RulesHealth>(host, shelf, *failing);
  });
  it.on_each_node([shelf](ext::Host& host) { host.keep<ruling::Desk>(host, shelf); });
  it.at_each_shard(1, [shelf](ext::Shard& shard) { shard.keep<ruling::Desk>(shard, shelf); });
}
