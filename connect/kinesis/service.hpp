// Braid, Apache-2.0.
//
// Amazon's services that take a few messages in a signed request, and say of each whether they did.
#pragma once

#include "connect/http/bulk_sink.hpp"
#include "connect/http/cloud_login.hpp"

namespace braid::connect::kinesis {

/// What they differ in before anything is sent.
struct Service {
  std::string_view name;       ///< in addresses and signatures
  std::string_view prefix;     ///< of X-Amz-Target. Empty: it takes forms, and answers in XML
  std::string_view version;    ///< of its JSON protocol
  std::string_view target;     ///< the member that names the stream, queue, topic or table
  std::string_view describes;  ///< the action that changes nothing
  std::size_t most_count, most_bytes;
};

class ServiceSink : public http::BulkSink {
 protected:
  ServiceSink(const Task& task, const Service& service, bool has_keys_once = false);

  /// `members`: those of the JSON object, or the fields of the form.
  http::HttpAnswer call(std::string_view action, const std::string& members) const;
  /// The member or field that names the target.
  std::string target() const;
  /// Throws Unavailable, but not for one who is known and may only write.
  http::HttpAnswer describe() const;
  /// Of an answer that is not 2xx.
  static http::Leftover failure_of(const http::HttpAnswer& answer, std::size_t count);
  /// Of one message in an answer.
  static void note_failure(http::Leftover& left, std::size_t place, const std::string& code,
                           const std::string& message);
  /// The option `key`, else the message's, else its partition; a digest of it if the service would not take that.
  std::string key_of(const ItemView& item) const;

  const Service& service_;
  const formats::Record record_;

 private:
  const Pattern key_;
  mutable objects::Credentials credentials_;
};

/// Returns the options that say how the connector authenticates.
StoreSetting login_of(const Options& options);

std::unique_ptr<Sink> open_stream(const Task& task);  ///< Kinesis and Firehose
std::unique_ptr<Sink> open_queue(const Task& task);   ///< SQS and SNS
std::unique_ptr<Sink> open_table(const Task& task);   ///< DynamoDB

}  // namespace braid::connect::kinesis
