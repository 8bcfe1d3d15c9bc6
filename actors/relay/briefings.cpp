// Braid, Apache-2.0.
#include "actors/relay/briefings.hpp"

#include "model/byte_io.hpp"

namespace braid::relay {
namespace {

enum class Record : std::uint8_t { packets, note, give_up };
constexpr std::size_t head_bytes = 5, most_varint_bytes = 5;
/// Of a map's node with two strings.
constexpr std::size_t entry_bytes = 128;

Bytes head_of(Record kind, std::size_t body_bytes) {
  ByteWriter head(head_bytes);
  head.u8(static_cast<std::uint8_t>(kind));
  head.u32(static_cast<std::uint32_t>(body_bytes));
  return head.finish();
}

class Briefed final : public BriefedStream {
 public:
  explicit Briefed(std::unique_ptr<Stream> strand) : strand_(std::move(strand)) {}

  void write(Bytes bytes) override {
    strand_->write(head_of(Record::packets, bytes.size()));
    strand_->write(std::move(bytes));
  }
  void write(std::vector<Bytes> chunks) override {
    std::size_t bytes = 0;
    for (const Bytes& chunk : chunks) bytes += chunk.size();
    strand_->write(head_of(Record::packets, bytes));
    strand_->write(std::move(chunks));
  }
  void brief(std::string_view key, std::string_view value) override {
    const std::size_t most_body_bytes = most_varint_bytes + key.size() + value.size();
    if (most_body_bytes > BriefingReader::most_bytes) return give_up_briefing();
    ByteWriter body(most_body_bytes);
    body.sized(key);
    body.raw(value);
    strand_->write(head_of(Record::note, body.size()));
    strand_->write(body.finish());
  }
  void give_up_briefing() override { strand_->write(head_of(Record::give_up, 0)); }
  std::unique_ptr<Stream> take_over() override { return open_briefed(braid::take_over(*strand_)); }

  void start(StreamHandler& handler) override { strand_->start(handler); }
  std::size_t unsent_bytes() const override { return strand_->unsent_bytes(); }
  void set_marks(std::size_t low_bytes, std::size_t high_bytes) override { strand_->set_marks(low_bytes, high_bytes); }
  void limit_backlog(MemoryBudget& budget, std::int64_t after_ms) override { strand_->limit_backlog(budget, after_ms); }
  void pause_reading() override { strand_->pause_reading(); }
  void resume_reading() override { strand_->resume_reading(); }
  void close(std::int64_t deadline_ms) override { strand_->close(deadline_ms); }
  void close_and_forget(std::int64_t deadline_ms) override { strand_->close_and_forget(deadline_ms); }
  void abort() override { strand_->abort(); }
  const Address& peer() const override { return strand_->peer(); }
  const Address& local_address() const override { return strand_->local_address(); }
  const TlsFacts* tls() const override { return strand_->tls(); }
  bool is_relayed() const override { return true; }

 private:
  const std::unique_ptr<Stream> strand_;
};

}  // namespace

std::unique_ptr<Stream> open_briefed(std::unique_ptr<Stream> strand) {
  return std::make_unique<Briefed>(std::move(strand));
}

bool BriefingReader::read(ReceiveBuffer& received, Stream& client) {
  for (;;) {
    if (const std::size_t bytes = std::min(packet_bytes_left_, received.size()); bytes > 0) {
      client.write(received.take(bytes));
      packet_bytes_left_ -= bytes;
    }
    if (received.size() < head_bytes) return true;
    ByteReader head(received.shared());
    const auto kind = static_cast<Record>(head.u8());
    const std::size_t body_bytes = head.u32();
    if (kind > Record::give_up || (kind != Record::packets && body_bytes > most_bytes)) return false;
    if (kind != Record::packets && head.remaining() < body_bytes) return true;
    received.skip(head_bytes);
    if (kind == Record::packets)
      packet_bytes_left_ = body_bytes;
    else if (Bytes body = received.take(body_bytes); kind == Record::give_up)
      give_up();
    else if (!take_note(std::move(body)))
      return false;
  }
}

bool BriefingReader::take_note(Bytes body) {
  ByteReader note(std::move(body));
  const std::string_view key = note.take_sized(), value = note.take_view(note.remaining());
  if (note.failed() || has_given_up_) return !note.failed();
  if (const auto before = briefing_.find(key); before != briefing_.end()) {
    bytes_ -= entry_bytes + key.size() + before->second.size();
    briefing_.erase(before);
  }
  if (value.empty()) return true;
  briefing_.emplace(key, value);
  bytes_ += entry_bytes + key.size() + value.size();
  if (bytes_ > most_bytes) give_up();
  return true;
}

void BriefingReader::give_up() {
  has_given_up_ = true;
  briefing_.clear();
  bytes_ = 0;
}

}  // namespace braid::relay
