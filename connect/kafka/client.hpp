// Braid, Apache-2.0.
//
// A handle of librdkafka, set up from a connector's options. The library tries again without end and tells of trouble
// on the side, so here is the patience, and the last thing that it has complained of.
#pragma once

#include <librdkafka/rdkafka.h>

#include "connect/peer/peer.hpp"
#include "model/shared_library.hpp"

namespace braid::connect::over_kafka {

struct Library : SharedLibrary {
  Library() : SharedLibrary({"librdkafka.so.1"}) {}
  BRAID_SYMBOL(rd_kafka_conf_new);
  BRAID_SYMBOL(rd_kafka_conf_set);
  BRAID_SYMBOL(rd_kafka_conf_destroy);
  BRAID_SYMBOL(rd_kafka_conf_set_opaque);
  BRAID_SYMBOL(rd_kafka_conf_set_error_cb);
  BRAID_SYMBOL(rd_kafka_conf_set_log_cb);
  BRAID_SYMBOL(rd_kafka_conf_set_dr_msg_cb);
  BRAID_SYMBOL(rd_kafka_version);
  BRAID_SYMBOL(rd_kafka_version_str);
  BRAID_SYMBOL(rd_kafka_new);
  BRAID_SYMBOL(rd_kafka_destroy);
  BRAID_SYMBOL(rd_kafka_poll);
  BRAID_SYMBOL(rd_kafka_err2str);
  BRAID_SYMBOL(rd_kafka_fatal_error);
  BRAID_SYMBOL(rd_kafka_metadata);
  BRAID_SYMBOL(rd_kafka_metadata_destroy);
  BRAID_SYMBOL(rd_kafka_topic_new);
  BRAID_SYMBOL(rd_kafka_topic_destroy);
  BRAID_SYMBOL(rd_kafka_producev);
  BRAID_SYMBOL(rd_kafka_headers_new);
  BRAID_SYMBOL(rd_kafka_header_add);
  BRAID_SYMBOL(rd_kafka_headers_destroy);
  BRAID_SYMBOL(rd_kafka_purge);
  BRAID_SYMBOL(rd_kafka_queue_new);
  BRAID_SYMBOL(rd_kafka_queue_destroy);
  BRAID_SYMBOL(rd_kafka_consume_start_queue);
  BRAID_SYMBOL(rd_kafka_consume_stop);
  BRAID_SYMBOL(rd_kafka_consume_queue);
  BRAID_SYMBOL(rd_kafka_last_error);
  BRAID_SYMBOL(rd_kafka_message_destroy);
  BRAID_SYMBOL(rd_kafka_message_errstr);
  BRAID_SYMBOL(rd_kafka_message_headers);
  BRAID_SYMBOL(rd_kafka_header_get_all);
  BRAID_SYMBOL(rd_kafka_message_timestamp);
  BRAID_SYMBOL(rd_kafka_topic_name);
  BRAID_SYMBOL(rd_kafka_query_watermark_offsets);
};
/// Throws Unavailable when it is not installed.
const Library& rd();

using Properties = std::vector<std::pair<std::string, std::string>>;

class Client {
 public:
  using Delivered = void (*)(rd_kafka_t*, const rd_kafka_message_t*, void*);
  /// A producer with `delivered`, else a consumer. `usual` yields to the user's properties. Returns when logged in.
  Client(const Task& task, Properties usual, Delivered delivered = nullptr);
  Client(const Client&) = delete;

  rd_kafka_t* get() const { return handle_.get(); }
  /// Runs the library's callbacks. Throws when it has given up, or the task ends.
  void poll(int wait_ms);
  [[noreturn]] void fail(const std::string& what) const;

  /// Asks the cluster. Of null nothing but that it answers.
  std::int32_t count_partitions(rd_kafka_topic_t* topic, std::int64_t patience_ms);

  /// Asks for all topics, because a question about one may create it.
  bool has_topic(std::string_view name, std::int64_t patience_ms) const;

 private:
  void set(rd_kafka_conf_t* settings, const Properties& properties) const;

  const Task& task_;
  std::string complaint_;
  bool are_all_down_ = false;
  std::shared_ptr<rd_kafka_t> handle_;
};

/// What both directions have, then these.
std::vector<Option> options_with(std::span<const Option> own);
peer::Mistake check_client(const Options& options);

const Driver* sink();
const Driver* source();

}  // namespace braid::connect::over_kafka
