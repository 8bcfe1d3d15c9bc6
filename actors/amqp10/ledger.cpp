// Braid, Apache-2.0.
#include "actors/amqp10/ledger.hpp"

#include "actors/amqp10/spawn.hpp"
#include "runtime/loop.hpp"

namespace braid::amqp10 {

std::shared_ptr<Ledgers> make_ledgers(MemoryBudget& budget) {
  return std::make_shared<Ledgers>(budget);
}

void Ledgers::unsuspend(Entry& entry) {
  if (!entry.suspended) return;
  bytes_ -= (*entry.suspended)->bytes;
  suspended_.erase(*std::exchange(entry.suspended, std::nullopt));
  share_.set(bytes_);
}

void Ledgers::trim(std::int64_t now_ms) {
  // Of the expired a part at a time, which takes about a millisecond.
  for (std::uint64_t freed = 0; !suspended_.empty();) {
    const Suspended& oldest = suspended_.front();
    if (bytes_ <= most_bytes_ && (oldest.until_ms > now_ms || freed > most_tags * entry_bytes)) return;
    freed += oldest.bytes;
    const auto found = entries_.find(*oldest.key);
    unsuspend(found->second);
    entries_.erase(found);
  }
}

Ledger::Ledger(std::shared_ptr<Ledgers> all, Loop& loop, std::string key, bool resumes)
    : all_(std::move(all)), loop_(loop), key_(std::move(key)) {
  const std::scoped_lock of_all(all_->mutex_);
  all_->trim(loop_.now_ms());
  Ledgers::Entry& entry = all_->entries_[key_];
  all_->unsuspend(entry);
  if (!resumes || !entry.book) entry.book = std::make_shared<Ledgers::Book>();
  book_ = entry.book;
  const std::scoped_lock lock(book_->mutex);
  owner_ = ++book_->owner;
}

Ledger::~Ledger() {
  const std::uint64_t bytes = memory_bytes();
  const std::scoped_lock of_all(all_->mutex_);
  const auto found = all_->entries_.find(key_);
  {
    const std::scoped_lock lock(book_->mutex);
    book_->in_doubt -= storing_;  // nobody will learn what became of these: they are sent again
    if (found == all_->entries_.end() || found->second.book != book_ || book_->owner != owner_) return;
    is_closed_ |= book_->stored.empty() && book_->in_doubt == 0;
  }
  if (is_closed_) {
    all_->entries_.erase(found);
    return;
  }
  const std::int64_t now_ms = loop_.now_ms();
  found->second.suspended =
      all_->suspended_.insert(all_->suspended_.end(), {&found->first, now_ms + Ledgers::kept_ms, bytes});
  all_->share_.set(all_->bytes_ += bytes);
  all_->trim(now_ms);
}

bool Ledger::begin_storing(const std::string& tag) {
  const std::scoped_lock lock(book_->mutex);
  if (book_->owner != owner_) return false;
  book_->stored.erase(tag);  // it was another delivery's
  ++book_->in_doubt;
  ++storing_;
  return true;
}

void Ledger::end_storing(const std::string& tag, bool is_stored) {
  const std::scoped_lock lock(book_->mutex);
  --book_->in_doubt;
  --storing_;
  if (is_stored && book_->stored.size() < Ledgers::most_tags) book_->stored.insert(tag);
}

void Ledger::forget_tag(const std::string& tag) {
  const std::scoped_lock lock(book_->mutex);
  if (book_->owner == owner_) book_->stored.erase(tag);
}

bool Ledger::has_stored(std::string_view tag) const {
  const std::scoped_lock lock(book_->mutex);
  return book_->stored.contains(tag);
}

bool Ledger::is_in_doubt() const {
  const std::scoped_lock lock(book_->mutex);
  return book_->in_doubt > storing_;
}

std::vector<std::string> Ledger::reconcile(const Tags& named, bool are_all) {
  const std::scoped_lock lock(book_->mutex);
  if (are_all) std::erase_if(book_->stored, [&](const std::string& tag) { return !named.contains(tag); });
  return {book_->stored.begin(), book_->stored.end()};
}

std::uint64_t Ledger::memory_bytes() const {
  const std::scoped_lock lock(book_->mutex);
  return sizeof *this + sizeof *book_ + 2 * key_.size() + (book_->stored.size() + 2) * Ledgers::entry_bytes;
}

}  // namespace braid::amqp10
