// Braid, Apache-2.0.
#include "actors/admin/upkeep/doctor.hpp"

#include <fmt/core.h>
#include <unistd.h>

#include "actors/tls/files.hpp"
#include "codecs/tls/chain.hpp"
#include "runtime/machine_facts.hpp"

namespace braid {
namespace {

using Verdict = Finding::Verdict;

std::string in_mib(std::uint64_t bytes) {
  return fmt::format("{} MiB", bytes >> 20);
}

Finding examine_open_files(const Settings& settings, const MachineFacts& facts) {
  constexpr std::uint64_t kBesideConnections = 1024;
  const std::uint64_t wanted = settings.limits.max_connections + kBesideConnections;
  const std::string are = fmt::format("{} of {} are open", facts.open_files, facts.most_open_files);
  const std::string raise = fmt::format("raise the hard limit to {} (LimitNOFILE, ulimit -Hn)", wanted);
  if (facts.most_open_files < kBesideConnections || facts.open_files > facts.most_open_files / 10 * 9)
    return {"open files", Verdict::problem, are + ": " + raise};
  if (facts.most_open_files < wanted)
    return {"open files", Verdict::warning, are + ", and the limit is too low for limits.max_connections: " + raise};
  return {"open files", Verdict::fine, are};
}

Finding examine_memory(const Settings& settings, const MachineFacts& facts) {
  const auto installed = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  const std::uint64_t budget =
      settings.limits.memory_budget_bytes != 0 ? settings.limits.memory_budget_bytes : facts.memory_bytes / 2;
  const std::string has = fmt::format("clients may use {} of {}", in_mib(budget), in_mib(facts.memory_bytes));
  if (budget > facts.memory_bytes / 4 * 3)
    return {"memory", Verdict::problem, has + ", so the system may kill the broker: lower limits.memory_budget_bytes"};
  if (facts.available_bytes && *facts.available_bytes < installed / 20)
    return {"memory", Verdict::warning, has + ", but the machine has only " + in_mib(*facts.available_bytes) + " left"};
  return {"memory", Verdict::fine, has};
}

Finding examine_clock(const MachineFacts& facts) {
  if (!facts.has_synchronized_clock)
    return {"clock", Verdict::fine, "the system does not report whether it is synchronized"};
  if (*facts.has_synchronized_clock) return {"clock", Verdict::fine, "is synchronized"};
  return {"clock", Verdict::warning,
          "is not synchronized, but retention, expiry and certificates depend on it: run NTP"};
}

void examine_disk(const Settings& settings, std::vector<Finding>& findings) {
  constexpr std::int64_t kSlowUs = 20'000, kTooSlowUs = 250'000;
  // Before the first start it is the directory that the data will be in.
  std::string directory = settings.storage.path;
  while (::access(directory.c_str(), F_OK) != 0 && errno == ENOENT && directory != ".")
    directory = directory.find('/') == std::string::npos
                    ? "."
                    : directory.substr(0, std::max<std::size_t>(directory.rfind('/'), 1));
  const auto disk = try_disk(directory);
  if (!disk) return findings.push_back({"disk", Verdict::problem, disk.error()});
  const std::string takes =
      fmt::format("a sync in {} takes {:.1f} ms, the slowest {:.1f} ms", directory,
                  static_cast<double>(disk->usual_sync_us) / 1000, static_cast<double>(disk->longest_sync_us) / 1000);
  if (disk->is_in_memory)
    findings.push_back({"disk", Verdict::warning, directory + " is in memory: nothing survives the machine's restart"});
  else if (disk->usual_sync_us >= kSlowUs)
    findings.push_back({"disk", disk->usual_sync_us >= kTooSlowUs ? Verdict::problem : Verdict::warning,
                        takes + ", and each acknowledgement waits for one"});
  else
    findings.push_back({"disk", Verdict::fine, takes});
  const std::string left = fmt::format("{} of {} are left", in_mib(disk->usable_bytes), in_mib(disk->total_bytes));
  if (disk->usable_bytes < settings.limits.disk_free_bytes)
    findings.push_back(
        {"disk space", Verdict::problem, left + ", less than limits.disk_free_bytes: publishers are blocked"});
  else
    findings.push_back(
        {"disk space", disk->usable_bytes < disk->total_bytes / 10 ? Verdict::warning : Verdict::fine, left});
}

void examine_certificates(const TlsSettings& files, std::int64_t now_ms, std::vector<Finding>& findings) {
  if (!files.is_set()) return;
  const auto loaded = tls::load_files(files);
  if (!loaded) return findings.push_back({"certificate", Verdict::problem, loaded.error()});
  for (const tls::ChainFault& fault : tls::find_chain_faults((*loaded)->credentials))
    findings.push_back({"certificate chain", fault.is_certain ? Verdict::problem : Verdict::warning, fault.text});
  for (const tls::Validity& each : (*loaded)->context->validities()) {
    const std::int64_t left_s = each.until_s - now_ms / 1000;
    const std::int64_t warning_s = each.is_revocation_list ? 24 * 3600 : files.expiry_warning_ms / 1000;
    if (left_s <= 0 || each.from_s > now_ms / 1000)
      findings.push_back(
          {"certificate", Verdict::problem, each.what + (left_s <= 0 ? " has expired" : " is not valid yet")});
    else
      findings.push_back({"certificate", left_s < warning_s ? Verdict::warning : Verdict::fine,
                          fmt::format("{} expires in {} days", each.what, left_s / (24 * 3600))});
  }
}

}  // namespace

Json Finding::as_json() const {
  constexpr const char* kVerdicts[] = {"ok", "warning", "problem"};
  return Json::Object{{"check", check}, {"verdict", kVerdicts[static_cast<std::size_t>(verdict)]}, {"finding", text}};
}

std::vector<Finding> examine_machine(const Settings& settings, std::int64_t now_ms) {
  const MachineFacts facts = read_machine_facts();
  std::vector<Finding> findings{examine_open_files(settings, facts), examine_memory(settings, facts),
                                examine_clock(facts)};
  examine_disk(settings, findings);
  examine_certificates(settings.tls, now_ms, findings);
  examine_certificates(tls::node_certificate_files(settings), now_ms, findings);
  return findings;
}

}  // namespace braid
