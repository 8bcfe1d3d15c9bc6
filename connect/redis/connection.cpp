// Braid, Apache-2.0.
#include "connect/redis/connection.hpp"

#include <hiredis/hiredis.h>

#include "connect/redis/sink.hpp"
#include "model/shared_library.hpp"

// The shape of a reply differs between versions: only the one that we were compiled for will do.
#define BRAID_TEXT_OF(word) #word
#define BRAID_HIREDIS(version) "libhiredis.so." BRAID_TEXT_OF(version)

namespace braid::connect::redis {
namespace {

struct Library : SharedLibrary {
  Library() : SharedLibrary({BRAID_HIREDIS(HIREDIS_SONAME)}) {}
  BRAID_SYMBOL(freeReplyObject);
  BRAID_SYMBOL(redisReaderCreate);
  BRAID_SYMBOL(redisReaderFeed);
  BRAID_SYMBOL(redisReaderFree);
  BRAID_SYMBOL(redisReaderGetReply);
};

const Library& hiredis() {
  static const Library library;
  if (!library.is_whole())
    throw Unavailable(BRAID_HIREDIS(HIREDIS_SONAME) " is not installed (Debian 12's package: libhiredis0.14)");
  return library;
}

clients::Endpoint endpoint_of(const Task& task) {
  const Options& options = task.options;
  return {.address = {options.text("host"), static_cast<std::uint16_t>(options.number("port"))},
          .report = [](clients::Trouble, std::string sentence) { throw Unavailable(sentence); },
          .is_encrypted = options.flag("tls.enabled"),
          .ca = options.text("tls.ca"),
          .certificate = options.text("tls.certificate"),
          .key = options.text("tls.key"),
          .patience_ms = options.number("timeout"),
          .is_ending = &task.is_ending};
}

Reply reply_of(const redisReply& read) {
  Reply reply{read.type == REDIS_REPLY_ERROR, read.type == REDIS_REPLY_NIL};
  if (read.str) reply.text.assign(read.str, read.len);
  for (std::size_t i = 0; i < read.elements; ++i) reply.parts.push_back(reply_of(*read.element[i]));
  return reply;
}

}  // namespace

void require_library(const Options&) {
  hiredis();
}

Connection::Connection(const Task& task)
    : reader_(hiredis().redisReaderCreate(), hiredis().redisReaderFree), socket_(endpoint_of(task)) {
  const std::string &user = task.options.text("user"), &password = task.options.text("password");
  if (!user.empty() || !password.empty())
    call(user.empty() ? Command{"AUTH", password} : Command{"AUTH", user, password});
  call(task.options.number("database") == 0 ? Command{"PING"} : Command{"SELECT", task.options.text("database")});
}

void Connection::send(const Command& command) {
  ByteWriter& out = socket_.outbox();
  const auto line = [&](std::string_view start, std::string_view text) {
    for (const std::string_view each : {start, text, std::string_view("\r\n")}) out.raw(each);
  };
  line("*", std::to_string(command.size()));
  for (const std::string& word : command) {
    line("$", std::to_string(word.size()));
    line("", word);
  }
}

Reply Connection::next_reply() {
  void* read = nullptr;
  for (;;) {
    if (hiredis().redisReaderGetReply(reader_.get(), &read) != REDIS_OK)
      throw Unavailable(socket_.endpoint().text() + " does not answer as Redis does: " + reader_->errstr);
    if (read) break;
    socket_.flush();
    if (socket_.received().empty()) socket_.receive_more();
    hiredis().redisReaderFeed(reader_.get(), socket_.received().data(), socket_.received().size());
    socket_.take(socket_.received().size());
  }
  const std::unique_ptr<void, void (*)(void*)> owned(read, hiredis().freeReplyObject);
  Reply reply = reply_of(*static_cast<const redisReply*>(read));
  if (reply.is_error) throw Unavailable(reply.text);
  return reply;
}

}  // namespace braid::connect::redis
