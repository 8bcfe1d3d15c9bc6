// Braid, Apache-2.0.
//
// The rows of the table of settings below `streams` and `mcp`.
#include "config/table_rows.hpp"

namespace braid::rows {

void add_streams(std::vector<Setting>& t) {
  t.push_back(with_default_text(
      row<std::string>("streams.cors_origins", SettingKind::text, BRAID_FIELD(streams.cors_origins),
                       "The origins whose pages may use `/streams`, with commas between them, such as "
                       "`https://app.example.com`, or `*` for all. It opens no other path."),
      "none"));
  t.push_back(boolean("streams.auto_create_topics", BRAID_FIELD(streams.auto_create_topics),
                      "Whether creating a stream creates its topic, if the ACLs allow that."));
  t.push_back(duration("streams.long_poll_timeout", BRAID_FIELD(streams.long_poll_timeout_ms), 100, 30 * second,
                       "How long a long poll waits for a message, and the time between keep-alives in event streams."));
  t.push_back(duration("streams.max_token_lifetime", BRAID_FIELD(streams.max_token_lifetime_ms), second, 30 * day,
                       "The longest time for which a read token may be valid."));
  t.push_back(with_special(size("streams.max_index_size", BRAID_FIELD(streams.max_index_bytes), 64 * kib, tib,
                                "The limit on the memory of a node's indexes of streams. `auto` is a quarter of the "
                                "memory budget. At nine tenths of it, streams take no more messages."),
                           "auto", 0));
}

void add_mcp(std::vector<Setting>& t) {
  t.push_back(boolean("mcp.allow_writes", BRAID_FIELD(mcp.allow_writes),
                      "Whether `/mcp` also offers the tools that change something. ACLs apply either way."));
  t.push_back(size("mcp.max_answer_size", BRAID_FIELD(mcp.max_answer_bytes), kib, 16 * mib,
                   "The limit on the data in a tool's answer. Longer data is cut, and the answer says so."));
}

}  // namespace braid::rows
