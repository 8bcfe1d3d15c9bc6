// Braid, Apache-2.0.
//
// A beginning: it drops the messages that have a word in them. Braid's docs/reference/extending.md has the rest.
#include <braid/extension.hpp>

using namespace braid::ext;

BRAID_EXTENSION(my_extension, Definition& it) {
  it.describe("Drops messages with a word");
  const std::string word = it.text("word", "spam", "Messages with it are dropped.");
  Metric& seen = it.counter("seen", "Messages that it has looked at.");

  it.on_each_loop([word, &seen](Host& host) {
    host.before_store([word, &seen](Message& message) {
      ++seen;
      return message.value().find(word) == std::string_view::npos ? Verdict::pass : Verdict::drop;
    });
  });
}
