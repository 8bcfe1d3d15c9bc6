// Braid, Apache-2.0.
//
// `braid storage ...` and `braid restore --store`.
#include "apps/braid/commands.hpp"

namespace braid::cli {
namespace {

void print_findings(Call& call, const Json& report) {
  call.out << counted(number_of(report, "objects"), "object") << ", " << rounded_size(number_of(report, "bytes"))
           << "; " << counted(number_of(report, "found"), "finding") << '\n';
  print_section(call.out, report.items("findings"), {"problem", "topic", "partition", "first", "end", "remedy", "key"});
}

void print_restored(Call& call, const Json& report, std::string_view verb) {
  call.out << verb << ' ' << counted(std::ssize(report.items("topics")), "topic") << " and "
           << counted(number_of(report, "groups"), "group") << " of the cluster " << text_of(report, "cluster_id")
           << '\n';
  print_section(call.out, report.items("topics"), {"topic", "partitions", "offsets", "objects", "bytes"});
}

}  // namespace

void storage_status(Call& call) {
  const Json storage = call.ask("GET", "/api/v1/storage");
  call.show(storage, [&] {
    if (storage.items("stores").empty()) call.out << "tier.stores names no object store\n";
    if (!storage.items("stores").empty())
      print_items(call.out, storage.items("stores"), {"STORE=name", "failures", "problem"});
    print_section(call.out, storage.items("topics"),
                  {"TOPIC=name", "objects", "stored_bytes", "waiting_bytes", "monthly_writes", "monthly_reads"});
  });
}

void storage_check(Call& call) {
  Json report = call.ask("POST", "/api/v1/storage/check", Json::Object{{"mend", false}});
  const bool has_findings = number_of(report, "found") > 0, mends = has_findings && call.has("repair");
  if (call.form() == OutputForm::table) print_findings(call, report);
  if (mends) {
    call.confirm("Repair " + counted(number_of(report, "found"), "finding") + "?");
    report = call.ask("POST", "/api/v1/storage/check", Json::Object{{"mend", true}});
  }
  if (has_findings && !mends) call.exit_code = exit_code::unhealthy;
  call.show(report, [&] {
    if (mends) call.out << "\nrepaired " << counted(number_of(report, "found"), "finding") << '\n';
  });
}

void restore_from_store(Call& call) {
  call.exclude("store", "config");
  call.exclude("store", "set");
  const auto ask = [&call](bool is_dry_run) {
    return call.ask(
        "POST", "/api/v1/storage/restore",
        Json::Object{{"store", call.text("store")}, {"folder", call.text("folder")}, {"dry_run", is_dry_run}});
  };
  const Json plan = ask(true);
  if (call.has("dry-run")) return call.show(plan, [&] { print_restored(call, plan, "would restore"); });
  call.confirm("Take over the objects of the cluster " + text_of(plan, "cluster_id") + ", which must be gone?");
  const Json report = ask(false);
  call.show(report, [&] { print_restored(call, report, "restored"); });
}

}  // namespace braid::cli
