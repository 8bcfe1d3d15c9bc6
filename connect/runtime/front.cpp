// Braid, Apache-2.0.
#include "connect/runtime/front.hpp"

#include <algorithm>

#include "config/secrets.hpp"
#include "connect/built_in.hpp"
#include "connect/files/presets.hpp"
#include "connect/runtime/kafka_connect.hpp"
#include "connect/runtime/keeper.hpp"

namespace braid::connect {
namespace {

constexpr std::size_t kAskedAtOnce = 8, kMostProbing = 16;

Json connectors_json(Json::Array all) {
  return Json::Object{{"connectors", std::move(all)}};
}

ext::Response plugins_answer(std::span<const std::string> path) {
  if (path.size() == 2) {
    const Preset* const preset = find_preset(path[1]);
    return preset ? json_answer(preset_json(*preset, true))
                  : problem(404, "unknown_type", "there is no type '" + path[1] + "'");
  }
  Json::Array all;
  for (const Preset& each : presets()) all.push_back(preset_json(each, false));
  return json_answer(Json::Object{{"plugins", std::move(all)}});
}

/// Who can only send JSON sends {"text": FILE}.
std::string unwrapped(const std::string& body) {
  const Json wrapped = parse_json(body).value_or({});
  return wrapped.find("text") && !wrapped.find("type") ? wrapped.text("text") : body;
}

ext::Response options_answer(const std::string& body) {
  const auto settings = read_settings(unwrapped(body));
  return settings ? json_answer(Json::Object{{"settings", settings_json(*settings)}}) : refusal_of(settings.error());
}

/// Errors and notes can quote messages, and URLs and headers can have keys under any name. This replaces them anywhere
/// in an answer, including Kafka Connect's.
Json without_errors(const Json& value, bool is_withheld = false) {
  if (const auto* text = value.get<std::string>(); text && !text->empty())
    return is_withheld ? Json(ext::kWithheld) : Json(with_url_details_hidden(*text));
  if (const auto* items = value.get<Json::Array>()) {
    Json::Array kept;
    for (const Json& each : *items) kept.push_back(without_errors(each, is_withheld));
    return kept;
  }
  if (!value.get<Json::Object>()) return value;
  Json::Object kept;
  for (const auto& [name, each] : *value.get<Json::Object>())
    kept.emplace_back(name, name.starts_with("headers.")
                                ? Json(kHidden)
                                : without_errors(each, name == "error" || name == "trace" || name == "notes"));
  return kept;
}

}  // namespace

void define_connect(ext::Definition& it) {
  it.describe("Connectors between topics and other systems");
  const auto shards = it.integer(
      "shards", 8, 1, 256, "The number of shards that the connectors are spread over. It is fixed at the first start.");
  const auto memory = it.size_bytes("memory", 0, 0, INT64_MAX,
                                    "The memory limit for all tasks of a node. 0: an eighth of the memory budget.");
  const std::string usual_files = ext::BuiltInDefinition::of(it).data_directory() + "/files";
  const std::string files =
      it.text("files", usual_files, "The folder below which connectors may read and write files. Empty: none.");
  set_files_root(files, files == usual_files);
  set_secrets_folder(it.text("secrets", "/run/secrets", "The folder below which ${file:PATH} may read. Empty: none."));
  it.go_on_when_slow();
  it.take_requests_of_all();
  const auto node = std::make_shared<NodeShare>(static_cast<std::uint64_t>(memory));
  it.at_each_shard(static_cast<std::size_t>(shards), [node](ext::Shard& shard) { shard.keep<Keeper>(shard, node); });
  it.on_each_node([name = std::string(it.name())](ext::Host& host) { host.keep<Front>(host, name); });
}

Front::Front(ext::Host& host, std::string extension) : host_(host), extension_(std::move(extension)) {
  host.on_request([this](const ext::Request& request, const Respond& respond) {
    request.headers.contains(ext::kRestrictedHeader) && !request.is_of_anybody ? answer_without_errors(request, respond)
                                                                               : answer(request, respond);
  });
}

void Front::answer_without_errors(const ext::Request& request, const Respond& respond) {
  answer(request, [this, respond](ext::Response whole) {
    if (!whole.is_json || whole.status >= 300) return respond(std::move(whole));
    compute([whole = std::move(
                 whole)] { return json_answer(without_errors(parse_json(whole.body).value_or({})), whole.status); },
            respond);
  });
}

void Front::answer(const ext::Request& request, const Respond& respond) {
  const std::vector<std::string> path = parts_of(request.path);
  if (request.is_of_anybody) return pass_on(path.empty() ? "" : path.front(), request, respond);
  if (path.size() > 1 && path.front() == "v1") return answer_ours(request, std::span(path).subspan(1), respond);
  answer_as_kafka_connect(*this, request, path, respond);
}

void Front::answer_ours(const ext::Request& request, std::span<const std::string> path, const Respond& respond) {
  if (path.size() > 1 && path.front() == "connectors") return pass_on(path[1], request, respond);
  if (request.method == "GET" && path.size() <= 2 && path.front() == "plugins")
    return compute([copy = std::vector(path.begin(), path.end())] { return plugins_answer(copy); }, respond);
  const std::string what = path.size() == 1 ? request.method + ' ' + path.front() : "";
  if (what == "GET connectors") return list(connectors_json, respond);
  if (what == "POST apply")
    return with_plans(request.body, respond, [this, respond, replacing = Replacing(request)](const auto& plans) {
      apply(plans, replacing, respond);
    });
  if (what == "POST read") return compute([file = request.body] { return options_answer(file); }, respond);
  if (what == "POST probe")
    return with_plans(request.body, respond, [this, respond](const auto& plans) { probe_all(plans, respond); });
  if (what != "POST validate")
    return respond(problem(404, "not_found", "there is no such path, or not for this method"));
  with_plans(request.body, respond, [this, respond](const auto& plans) { validate(plans, respond); });
}

void Front::validate(const std::vector<PlanRef>& plans, const Respond& respond) {
  compute(
      [plans] {
        Json::Array all;
        for (const PlanRef& each : plans) {
          Json::Object result{{"name", each->name}, {"result", "valid"}};
          if (std::string obstacle = Worker(each, 0, {}).check_node(); !obstacle.empty())
            result.emplace_back("problem", std::move(obstacle));
          all.emplace_back(std::move(result));
        }
        return json_answer(connectors_json(std::move(all)));
      },
      respond);
}

/// The shards are created for the first connector.
void Front::pass_on(const std::string& name, ext::Request request, Respond respond) {
  const bool defines = request.method == "PUT" && !request.is_of_anybody && parts_of(request.path).size() == 3;
  if (!defines && host_.broker().shards() == 0) return respond(no_such_connector(name));
  const auto send = [this, name, request = std::move(request), respond](const ext::Status& status) {
    if (!status) return respond(problem(503, "unavailable", status.text));
    host_.broker().ask(extension_, shard_of(name, host_.broker().shards()), request, [respond](ext::Response answer) {
      respond(answer.is_json ? std::move(answer)
                             : problem(answer.status, "unavailable", "the connectors are starting; try again"));
    });
  };
  defines ? ext::BuiltInBroker::of(host_.broker()).create_shards(send) : send({});
}

void Front::ask(const std::string& name, std::string method, const std::string& rest, std::string body, Respond respond,
                std::map<std::string, std::string> query) {
  pass_on(name, {std::move(method), "/v1/connectors/" + name + rest, std::move(query), std::move(body), {}},
          std::move(respond));
}

void Front::compute(std::function<ext::Response()> work, Respond respond) {
  const auto answer = std::make_shared<ext::Response>();
  host_.offload([answer, work = std::move(work)] { *answer = work(); },
                [answer, respond] { respond(std::move(*answer)); });
}

void Front::list(std::function<Json(Json::Array)> shape, const Respond& respond) {
  const auto answers = std::make_shared<std::vector<ext::Response>>(host_.broker().shards());
  const auto step = [this, answers](std::size_t i, const std::function<void()>& next) {
    host_.broker().ask(extension_, i, {"GET", "/v1/connectors", {}, {}, {}}, [answers, i, next](ext::Response answer) {
      (*answers)[i] = std::move(answer);
      next();
    });
  };
  const auto merge = [answers, shape] {
    Json::Array all;
    for (const ext::Response& each : *answers) {
      if (each.status != 200) return problem(503, "unavailable", "the connectors are starting; try again");
      const Json said = parse_json(each.body).value_or({});
      for (const Json& connector : said.items("connectors")) all.push_back(connector);
    }
    std::ranges::sort(all, {}, [](const Json& each) { return each.text("name"); });
    return json_answer(shape(std::move(all)));
  };
  for_each_step(answers->size(), kAskedAtOnce, step, [this, merge, respond] { compute(merge, respond); });
}

void Front::with_plans(const std::string& file, const Respond& respond,
                       std::function<void(const std::vector<PlanRef>&)> then) {
  const auto plans = std::make_shared<std::vector<PlanRef>>();
  const auto read = [file, plans] {
    const auto found = read_plans(unwrapped(file));
    if (found) *plans = *found;
    return found ? ext::Response() : refusal_of(found.error());
  };
  compute(read,
          [plans, respond, then](const ext::Response& refusal) { plans->empty() ? respond(refusal) : then(*plans); });
}

/// Each is a transaction of its own; what has failed of a file can be applied again.
void Front::apply(const std::vector<PlanRef>& plans, const Replacing& replacing, const Respond& respond) {
  const auto answers = std::make_shared<std::vector<ext::Response>>(plans.size());
  const auto step = [this, plans, answers, replacing](std::size_t i, const std::function<void()>& next) {
    const auto answered = [answers, i, next](ext::Response answer) {
      (*answers)[i] = std::move(answer);
      next();
    };
    ask(plans[i]->name, "PUT", "", to_json(settings_json(plans[i]->given)), answered,
        {{"new", replacing.allows(plans[i]->name) ? "false" : "true"}});
  };
  for_each_step(plans.size(), kAskedAtOnce, step, [this, plans, answers, respond] {
    Json::Array all;
    for (const ext::Response& each : *answers) {
      Json said = parse_json(each.body).value_or({});
      if (each.status >= 400)
        return respond(problem(each.status, said.text("code"), plans[all.size()]->name + ": " + said.text("detail")));
      all.push_back(std::move(said));
    }
    report_starts(std::move(all), respond);
  });
}

/// A connector that cannot start is stored all the same, since its target may only be down for a while.
void Front::report_starts(Json::Array results, const Respond& respond) {
  const auto all = std::make_shared<Json::Array>(std::move(results));
  const std::int64_t deadline_us = host_.now_us() + 1000 * kLongestStartMs;
  const auto step = [this, all, deadline_us](std::size_t i, const std::function<void()>& next) {
    const auto answered = [all, i, next](const ext::Response& answer) {
      if (std::string error = parse_json(answer.body).value_or({}).text("error"); !error.empty()) {
        Json::Object result = *(*all)[i].get<Json::Object>();
        result.emplace_back("problem", std::move(error));
        (*all)[i] = std::move(result);
      }
      next();
    };
    ask((*all)[i].text("name"), "GET", "/start", "", answered,
        {{"within_ms", std::to_string((deadline_us - host_.now_us()) / 1000)}});
  };
  for_each_step(all->size(), kAskedAtOnce, step, [all, respond] { respond(json_answer(connectors_json(*all))); });
}

void Front::probe_all(const std::vector<PlanRef>& plans, const Respond& respond) {
  if (probing_ >= kMostProbing) return respond(problem(503, "overloaded", "too many probes are under way"));
  ++probing_;
  const auto all = std::make_shared<Json::Array>(plans.size());
  const auto step = [this, plans, all](std::size_t i, const std::function<void()>& next) {
    probe(host_, plans[i], [all, i, next](Json result) {
      (*all)[i] = std::move(result);
      next();
    });
  };
  for_each_step(plans.size(), kAskedAtOnce, step, [this, all, respond] {
    --probing_;
    respond(json_answer(connectors_json(*all)));
  });
}

}  // namespace braid::connect
