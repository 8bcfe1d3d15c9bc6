// Braid, Apache-2.0.
#include "connect/kinesis/presets.hpp"
#include "connect/kinesis/service.hpp"

namespace braid::connect::kinesis {
namespace {

std::unique_ptr<Sink> open_service(const Task& task) {
  const std::string& service = task.options.text("service");
  return service == "dynamodb"                  ? open_table(task)
         : service == "sqs" || service == "sns" ? open_queue(task)
                                                : open_stream(task);
}

Complaint check(const Options& options) {
  const std::string& service = options.text("service");
  const bool has_keys =
      service == "kinesis" || ((service == "sqs" || service == "sns") && options.text("target").ends_with(".fifo"));
  if (!has_keys && !options.text("key").empty())
    return {{"key", "applies only to Kinesis and to FIFO queues and topics"}};
  if (options.flag("ordered") && service != "kinesis") return {{"ordered", "applies only to Kinesis"}};
  if (options.text("region").find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    return {{"region", "expected a region such as eu-west-1"}};
  const StoreSetting login = login_of(options);
  if (login.credentials == CredentialSource::google_workload)
    return {{"credentials.source", "expected keys or a source of AWS"}};
  for (const char* name : {"access_key", "secret_key"})
    if (options.text(name).empty() == (login.credentials == CredentialSource::keys))
      return {{name, options.text(name).empty() ? "this option is required, unless credentials.source names a role"
                                                : "cannot be combined with credentials.source"}};
  if (Complaint complaint = http::check_credentials(login)) return complaint;
  return http::check_address(options);
}

const Driver& driver() {
  using enum Option::Kind;
  static constexpr Option kOwn[] = {
      {"service", choice, nullptr, "The AWS service.", "kinesis firehose sqs sns dynamodb"},
      {"target", text, nullptr, "The name of the stream or table, the URL of the queue, or the ARN of the topic."},
      {"region", text, nullptr, "The region, such as eu-west-1."},
      {"url", text, "", "The service's URL. Empty: Amazon's endpoint in that region."},
      {"access_key", text, "", "The access key ID."},
      {"secret_key", secret, "", "The secret key."},
      {"session_token", secret, "", "The session token of temporary credentials."},
      {"key", pattern, "",
       "The Kinesis partition key, or the FIFO message group. Empty: the message's key, otherwise its partition."},
      {"ordered", flag, "false",
       "For Kinesis: keeps the order of a key, by sending only one of its records in each request. That is much "
       "slower."},
      formats::kValueOption,
      formats::kFieldsOption};
  static const std::vector<Option> options =
      http::with_tls_options(http::with_credential_options({std::begin(kOwn), std::end(kOwn)}));
  static const Driver driver{.family = "Kinesis-like",
                             .about = "Amazon's streams, queues, topics and tables",
                             .options = options,
                             .open_sink = open_service,
                             .check = check};
  return driver;
}

}  // namespace
}  // namespace braid::connect::kinesis

namespace braid::connect {

std::vector<Preset> kinesis_presets() {
  std::vector<Preset> presets;
  const auto add = [&](std::string_view name, std::string_view about, std::string_view tried_with) {
    presets.push_back({name, about, &kinesis::driver(), {{"service", name}}, {}, Preset::Tried::stand_in, tried_with});
  };
  add("kinesis", "Records in Kinesis Data Streams", "kinesalite");
  add("firehose", "Lines for Amazon Data Firehose", "moto");
  add("sqs", "Messages in an SQS queue", "moto");
  add("sns", "Messages for an SNS topic", "moto");
  add("dynamodb", "Items in a DynamoDB table, the latest of each key", "moto");
  return presets;
}

}  // namespace braid::connect
