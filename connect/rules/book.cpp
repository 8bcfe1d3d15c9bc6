// Braid, Apache-2.0.
#include "connect/rules/book.hpp"

namespace braid::connect::ruling {
namespace {

/// The answer of /metrics is written on a loop.
constexpr long kMostShown = 1000;
/// It may quote a payload.
constexpr std::size_t kMostFailureBytes = 400;

void compile_entry(const std::string& name, Entry& entry, const Book* before) {
  if (before && before->entries.contains(name)) {
    const Entry& old = before->entries.at(name);
    entry.figures = old.figures;
    if (old.text() == entry.text()) entry.rule = old.rule;
    if (*old.stored != *entry.stored) entry.figures->note_success();
  }
  if (entry.rule) return;
  if (auto read = read_rules(entry.text()))
    entry.rule = std::make_shared<const Rule>(std::move(read->front()));
  else
    entry.mistake = read.error().text;
}

}  // namespace

void Figures::count(Of what, ext::Broker& broker) {
  std::call_once(is_shown_, [&] {
    if (places_.use_count() > kMostShown) return;
    place_ = places_.lock();
    const ext::Broker::Labels labels{{"rule", rule_}};
    metrics_[passed] = broker.counter("passed", "Messages and events for which a rule produced rows.", labels);
    metrics_[failed] = broker.counter("failed", "Times that a rule's SQL or one of its actions has failed.", labels);
    metrics_[sent] = broker.counter("sent", "Messages that a rule's actions have stored or published.", labels);
    metrics_[not_json] =
        broker.counter("not_json", "Messages that a rule could not read because they are not JSON.", labels);
  });
  ++counts_[what];
  if (metrics_[what]) ++*metrics_[what];
}

void Figures::note_failure(std::string_view why, ext::Broker& broker) {
  count(failed, broker);
  ++failures_in_a_row_;
  const std::lock_guard lock(mutex_);
  last_failure_ = why.substr(0, kMostFailureBytes);
}

bool Figures::is_failing() const {
  constexpr std::int64_t kFailingAfter = 3;
  return failures_in_a_row_ >= kFailingAfter;
}

void Figures::age() {
  constexpr std::int64_t kForgetAfterS = 300;
  const std::int64_t failures = value(failed);
  quiet_s_ = std::exchange(failures_seen_, failures) == failures ? quiet_s_ + 1 : 0;
  if (quiet_s_ >= kForgetAfterS) note_success();
}

std::string Figures::last_failure() const {
  const std::lock_guard lock(mutex_);
  return last_failure_;
}

std::shared_ptr<const Book> Shelf::compile(std::int64_t generation, Entries entries) {
  const std::lock_guard lock(compiling_);
  if (last_compiled_ && last_compiled_->generation >= generation) return last_compiled_;
  const auto book = std::make_shared<Book>(Book{generation, std::move(entries), {}});
  std::map<std::string, std::vector<const Entry*>> by_tenant;
  for (auto& [name, entry] : book->entries) {
    compile_entry(name, entry, last_compiled_.get());
    if (!entry.figures) entry.figures = std::make_shared<Figures>(name, places_);
    if (entry.rule && entry.is_enabled()) by_tenant[entry.rule->tenant].push_back(&entry);
  }
  for (auto& [tenant, enabled] : by_tenant) {
    std::vector<rules::Statement> statements;
    for (const Entry* each : enabled) statements.push_back(each->rule->statement);
    book->chapters.emplace(tenant, Book::Chapter{std::move(enabled), rules::Index(std::move(statements))});
  }
  if (last_compiled_) retired_.push_back(last_compiled_);
  return last_compiled_ = book;
}

void Shelf::sweep() {
  const std::lock_guard lock(compiling_);
  std::erase_if(retired_, [](const auto& each) { return each.use_count() == 1; });
}

void Shelf::note_in_force(std::size_t loop, std::size_t loops, std::shared_ptr<const Book> book) {
  const std::lock_guard lock(mutex_);
  by_loop_.resize(loops);
  by_loop_[loop].swap(book);
}

std::shared_ptr<const Book> Shelf::in_force() const {
  const std::lock_guard lock(mutex_);
  std::shared_ptr<const Book> oldest;
  for (const auto& each : by_loop_) {
    if (!each) return nullptr;
    if (!oldest || each->generation < oldest->generation) oldest = each;
  }
  return oldest;
}

}  // namespace braid::connect::ruling
