// Braid, Apache-2.0.
//
// `braid apply` and `braid export`: reading files and printing results. The work is done in declarative/.
#include <algorithm>
#include <filesystem>

#include "apps/braid/commands.hpp"
#include "apps/braid/declarative/inventory.hpp"
#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/manifest.hpp"
#include "apps/braid/declarative/target.hpp"

namespace braid::cli {
namespace {

constexpr std::size_t kMaxManifestBytes = 64 << 20;

/// Returns the file itself, or the YAML files below a directory without the hidden ones.
std::vector<std::string> manifest_files(const std::string& path) try {
  if (!std::filesystem::is_directory(path)) return {path};
  std::vector<std::string> files;
  for (std::filesystem::recursive_directory_iterator at(path), end; at != end; ++at) {
    if (at->path().filename().string().starts_with('.'))
      at.disable_recursion_pending();
    else if (!at->is_directory() && (has_extension(at->path(), ".yaml") || has_extension(at->path(), ".yml")))
      files.push_back(at->path());
  }
  if (files.empty()) fail("there is no .yaml or .yml file in '" + path + "'");
  std::ranges::sort(files);
  return files;
} catch (const std::filesystem::filesystem_error& error) {
  fail("cannot read '" + path + "': " + error.code().message());
}

void fail_on_problems(Call& call, std::vector<declarative::Problem> problems) {
  if (problems.empty()) return;
  std::ranges::stable_sort(problems, {},
                           [](const declarative::Problem& each) { return std::tie(each.file, each.line); });
  for (const declarative::Problem& each : problems)
    print_table(call.err, {{each.file + ':' + std::to_string(each.line) + ": " + each.text}});
  fail(counted(std::ssize(problems), "error") + "; nothing was applied");
}

/// Adds an entry for each value that differs, with a dotted path into mappings.
void diff_values(const std::string& path, const Json& before, const Json& after, Json::Array& differences) {
  if (before == after) return;
  const auto is_mapping = [](const Json& value) { return value == Json() || value.get<Json::Object>(); };
  if (!is_mapping(before) || !is_mapping(after)) {
    differences.emplace_back(Json::Object{{"field", path}, {"before", before}, {"after", after}});
    return;
  }
  const std::string prefix = path.empty() ? "" : path + '.';
  for (const auto& [name, value] : declarative::members_of(after))
    diff_values(prefix + name, member_of(before, name), value, differences);
  for (const auto& [name, value] : declarative::members_of(before))
    if (!after.find(name)) diff_values(prefix + name, value, {}, differences);
}

Json describe_change(const declarative::Change& change) {
  using enum declarative::Change::Action;
  const char* action = change.action == create   ? "create"
                       : change.action == update ? "update"
                       : change.action == remove ? "delete"
                                                 : "keep";
  Json::Array differences;
  if (change.action == create || change.action == update)
    diff_values("", change.before, change.resource.spec, differences);
  const bool is_setting = change.resource.kind == &declarative::setting_kind();
  if (!change.resource.secret.empty() && (!is_setting || differences.empty()))
    differences.emplace_back(
        Json::Object{{"field", is_setting ? "value" : "password"}, {"before", Json()}, {"after", kSecretPlaceholder}});
  return Json::Object{{"action", action},
                      {"resource", change.resource.id},
                      {"differences", std::move(differences)},
                      {"why", change.why}};
}

void print_change(std::ostream& out, const Json& change, bool is_dry_run) {
  const std::string action = change.text("action"), resource = change.text("resource");
  if (action == "keep") return print_table(out, {{"kept " + resource + ": " + change.text("why")}});
  if (!is_dry_run) return print_table(out, {{action + "d " + resource}});
  print_table(out, {{(action == "create" ? "+ " : action == "update" ? "~ " : "- ") + resource}});
  if (!change.text("why").empty()) print_table(out, {{"    ! " + change.text("why")}});
  for (const Json& each : change.items("differences"))
    for (const auto& [sign, side] : {std::pair("    - ", "before"), std::pair("    + ", "after")})
      if (const Json& value = member_of(each, side); value != Json())
        print_table(out, {{sign + each.text("field") + ": " + to_json(value)}});
}

void show_plan(Call& call, const declarative::Plan& plan) {
  const bool is_dry_run = call.has("dry-run");
  Json::Array changes;
  std::map<std::string, int> counts;
  for (const declarative::Change& change : plan.changes)
    if (is_dry_run || change.is_done || change.action == declarative::Change::Action::keep)
      ++counts[changes.emplace_back(describe_change(change)).text("action")];
  const Json answer = Json::Object{
      {"dry_run", is_dry_run}, {"changes", changes}, {"unchanged", static_cast<std::int64_t>(plan.unchanged)}};
  if (call.form() == OutputForm::name) return call.show_list(answer, changes, {"resource"});
  call.show(answer, [&] {
    for (const Json& change : changes) print_change(call.out, change, is_dry_run);
    for (const std::string action : {"create", "update", "delete"})
      call.out << counts[action] << ' ' << (is_dry_run ? "to " + action : action + 'd') << ", ";
    call.out << plan.unchanged << " unchanged";
    if (counts["keep"] > 0) call.out << ", " << counts["keep"] << " kept";
    if (counts["keep"] > 0 && !call.has("delete-messages")) call.out << "; see --delete-messages";
    call.out << '\n';
  });
}

}  // namespace

void apply_resources(Call& call) {
  using namespace declarative;
  Manifest manifest;
  for (const std::string& path : call.all("file"))
    for (const std::string& file : manifest_files(path)) {
      const std::string text = read_text(file, kMaxManifestBytes);
      // A failed command that was to write the file leaves it so.
      if (call.has("prune") && text.find_first_not_of(" \t\r\n") == std::string::npos)
        fail_usage(file +
                   " is empty, so nothing is pruned; if it is meant to declare nothing, write a comment into it");
      manifest.add_file(file, text, references_of(file));
    }
  fail_on_problems(call, manifest.problems);

  Target target(call.place());
  target.keeps_connections = call.has("keep-connections");
  Inventory inventory(target.admin(), call.text("owner", "default"));
  const bool deletes = call.has("delete-messages");
  const Pruning pruning = !call.has("prune") ? Pruning::off
                          : deletes          ? Pruning::delete_messages
                                             : Pruning::keep_messages;
  Plan plan = make_plan(target, manifest.resources,
                        {inventory.owned(), inventory.declared_by_others(), pruning, deletes, "--delete-messages"});
  fail_on_problems(call, plan.problems);
  if (call.has("dry-run")) return show_plan(call, plan);

  std::set<std::string> declared;
  for (const Resource& resource : manifest.resources) declared.insert(resource.id);
  inventory.declare(declared, pruning != Pruning::off);
  inventory.record_intent(plan);
  std::optional<Failure> failure;
  try {
    carry_out(target, plan);
  } catch (const Failure& rejected) {
    failure = rejected;
  }
  show_plan(call, plan);
  try {
    inventory.record_outcome(plan);
  } catch (const Failure& unrecorded) {
    // The intent is recorded, which is enough for pruning. The files may just have turned authentication on.
    print_table(call.err, {{"warning: cannot update " + std::string(kInventoryTopic) + ": " + unrecorded.text}});
  }
  if (failure) fail(failure->text + "; the remaining changes were not made", failure->exit_code);
}

void export_resources(Call& call) {
  using namespace declarative;
  const auto all = kinds();
  for (const std::string& section : call.operands)
    if (std::ranges::none_of(all, [&](const Kind* kind) { return kind->section == section; }))
      fail_usage("there is no section '" + section + "'");
  Target target(call.place());
  std::vector<Resource> resources;
  std::string omitted;
  for (const Kind* kind : all) {
    if (!call.operands.empty() && std::ranges::count(call.operands, kind->section) == 0) continue;
    for (const auto& [id, resource] : target.live(*kind)) {
      if (resource.is_implicit) continue;
      if (kind == &setting_kind() && hides_secret(resource.text("value")))
        omitted += "# The " + id + " is omitted, because it has a secret.\n";
      else
        resources.push_back(resource);
    }
  }
  call.out << omitted << write_manifest(resources);
}

}  // namespace braid::cli
