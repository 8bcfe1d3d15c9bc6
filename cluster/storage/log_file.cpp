// Braid, Apache-2.0.
//
// Nothing is overwritten: Raft truncates by a record whose first entry has an index that was there before.
#include "cluster/storage/log_file.hpp"

namespace braid::cluster {

LogContent LogFile::parse(const Bytes& content) {
  auto base = decode_base(content);
  if (!base) return {};
  LogContent found{std::move(*base)};
  const std::uint64_t first_index = found.base.snapshot.last.index.value + 1;
  for (Bytes rest = content.slice(sealed_size(content));; rest = rest.slice(sealed_size(rest))) {
    auto record = decode_log_record(rest);
    if (!record || (found.last_record != 0 && record->number != found.last_record + 1)) return found;
    for (auto& entry : record->entries) {
      const std::uint64_t kept = entry.position.index.value - first_index;
      if (kept > found.entries.size()) return {};
      found.entries.resize(kept);
      found.entries.push_back(std::move(entry));
    }
    found.last_record = record->number;
  }
}

Outcome<IoError> LogFile::rewrite(const Base& base, const LogRecord& record) {
  const Bytes front = encode_base(base), back = encode_log_record(record);
  auto file = place_.replace({front, back});
  if (!file) return Unexpected{file.error()};
  file_ = std::move(*file);
  base_bytes_ = front.size();
  end_ = front.size() + back.size();
  return ok;
}

Outcome<IoError> LogFile::append(const LogRecord& record) {
  const Bytes bytes = encode_log_record(record);
  return write_and_sync(*file_, std::exchange(end_, end_ + bytes.size()), bytes);
}

Outcome<IoError> LogFile::put_back() {
  const auto content = file_->read_now(0, end_);
  if (!content) return Unexpected{content.error()};
  auto file = place_.replace({*content});
  if (!file) return Unexpected{file.error()};
  file_ = std::move(*file);
  return ok;
}

IoResult<Bytes> LogFile::read_base() {
  auto base = file_->read_now(0, base_bytes_);
  if (base && !unseal(*base)) return storage_error(place_.path() + " is damaged");
  return base;
}

}  // namespace braid::cluster
