// Braid, Apache-2.0.
//
// Translates Confluent's S3 sink.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "config/units.hpp"
#include "connect/database/values.hpp"
#include "connect/migrate/draft.hpp"

namespace braid::connect::migrate {
namespace {

constexpr std::int64_t kHourMs = 3'600'000;

void translate_bucket(Draft& draft) {
  draft.settings["region"] = "us-west-2";
  draft.carry("s3.region", "region");
  const std::string bucket = draft.take("s3.bucket.name").value_or("");
  if (bucket.empty()) draft.refuse("s3.bucket.name", "the sink needs a bucket");
  std::string endpoint = draft.take("store.url").value_or("");
  endpoint.erase(endpoint.find_last_not_of('/') + 1);
  // A certificate for *.s3.REGION.amazonaws.com does not cover a bucket whose name has dots.
  const std::string host = "s3." + draft.settings["region"] + ".amazonaws.com";
  draft.settings["url"] = !endpoint.empty()                       ? endpoint + '/' + bucket
                          : bucket.find('.') == std::string::npos ? "https://" + bucket + '.' + host
                                                                  : "https://" + host + '/' + bucket;
  draft.carry("s3.sse.kms.key.id", "kms_key");
  if (draft.settings.contains("kms_key"))
    draft.choose("s3.ssea.name", {"aws:kms"});
  else
    draft.choose("s3.ssea.name", {"aes256", ""});  // S3 encrypts all objects that way.

  const bool has_key = draft.carry("aws.access.key.id", "user");
  draft.carry("aws.secret.access.key", "secret");
  const std::string provider = simple_name(draft.take("s3.credentials.provider.class").value_or(""));
  if (provider == "InstanceProfileCredentialsProvider" || provider.starts_with("WebIdentityToken")) {
    draft.settings["credentials.source"] = provider.starts_with("Web") ? "aws_web_identity" : "aws_instance";
    draft.settings.erase("user");
    draft.settings.erase("secret");
  } else if (!provider.empty() && !provider.starts_with("Default") && !provider.starts_with("EnvironmentVariable")) {
    draft.refuse("s3.credentials.provider.class",
                 "this provider does not translate; see the option credentials.source");
  } else if (!has_key) {
    draft.settings["user"] = "${env:AWS_ACCESS_KEY_ID}";
    draft.settings["secret"] = "${env:AWS_SECRET_ACCESS_KEY}";
    draft.note("aws.access.key.id", Outcome::differs,
               "the keys come from the environment; for a role, set credentials.source");
  }
}

void translate_format(Draft& draft, Converter converter) {
  const std::string format = simple_name(draft.take("format.class").value_or(""));
  const std::string codec = draft.choose("s3.compression.type", {"none", "gzip"});
  if (format == "ParquetFormat") {
    const std::string parquet_codec = draft.choose("parquet.codec", {"snappy", "gzip", "zstd", "none"});
    draft.settings["format"] = "parquet";
    draft.settings["compression"] = parquet_codec;
    draft.note("format.class", Outcome::differs,
               "each file has the columns of its records, with nested values as JSON; `columns` fixes them");
  } else if (format == "JsonFormat" && converter == Converter::raw) {
    draft.refuse("value.converter", "strings and bytes translate only with ByteArrayFormat");
  } else if (format == "JsonFormat" || format == "ByteArrayFormat") {
    draft.settings["format"] = format == "JsonFormat" ? "jsonl" : "text";
    draft.settings["compression"] = codec;
    draft.note("format.class", Outcome::differs,
               "objects are named TOPIC+PARTITION+OFFSET with 19 digits, and end in .jsonl or .txt");
  } else {
    draft.refuse("format.class", "only JsonFormat, ParquetFormat and ByteArrayFormat translate");
  }
  if (format != "ByteArrayFormat") decode_value(draft, converter);
  draft.choose("schema.compatibility", {"none"});
  draft.choose("store.kafka.keys", {"false"});
  draft.choose("store.kafka.headers", {"false"});
  draft.choose("behavior.on.null.values", {"ignore", "fail"});
}

std::string nested_field(const Draft& draft, const std::string& path) {
  return "map_get(" + quoted_text(path) + ", " + draft.record.value + ')';
}

/// Returns the folders for a time, as a part of a path.
std::string time_folders(Draft& draft, const std::string& java, std::int64_t duration_ms) {
  const std::optional<std::string> format = date_format_of(java);
  if (!format || duration_ms <= 0 || format->find("%3N") != std::string::npos ||
      format->find("%z") != std::string::npos) {
    draft.refuse("path.format", "expected a format of YYYY, MM, dd, HH, mm and ss, and a partition.duration.ms");
    return "";
  }
  draft.choose("timezone", {"utc", "etc/utc", "gmt"});
  draft.note_given({"locale"}, Outcome::not_needed, "the path has only numbers");
  const std::string extractor = draft.choose("timestamp.extractor", {"wallclock", "record", "recordfield"});
  if (extractor == "wallclock")
    draft.note("timestamp.extractor", Outcome::differs, "the path has the record's timestamp, not the time of writing");
  std::string time = "timestamp";
  if (extractor == "recordfield") {
    time = "connect_partition_time(" + nested_field(draft, draft.take("timestamp.field").value_or("timestamp")) + ')';
  }
  // The path shows the start of a period, which matters only if it is more exact than the period.
  const auto shows = [&format](const char* field) { return format->find(field) != std::string::npos; };
  const std::int64_t shown_ms = shows("%S") ? 1000 : shows("%M") ? 60'000 : shows("%H") ? kHourMs : 24 * kHourMs;
  if (shown_ms % duration_ms != 0)
    time = '(' + time + " div " + std::to_string(duration_ms) + " * " + std::to_string(duration_ms) + ')';
  if (time == "timestamp" && !shows("%S")) return literal_pattern(*format);
  std::string folders;
  for (std::size_t at = 0; at < format->size() && folders.size() < 1 << 16; ++at)
    folders += (*format)[at] != '%' ? literal_pattern(format->substr(at, 1))
                                    : placeholder_of("format_date('millisecond', 'Z', " +
                                                     quoted_text(format->substr(at++, 2)) + ", " + time + ')');
  return folders;
}

std::string partition_folders(Draft& draft) {
  const std::string partitioner = simple_name(draft.take("partitioner.class").value_or("DefaultPartitioner"));
  constexpr const char* kDay = "'year'=YYYY/'month'=MM/'day'=dd";
  if (partitioner == "DailyPartitioner") return time_folders(draft, kDay, 24 * kHourMs);
  if (partitioner == "HourlyPartitioner") return time_folders(draft, std::string(kDay) + "/'hour'=HH", kHourMs);
  if (partitioner == "TimeBasedPartitioner") {
    const std::int64_t duration_ms = parse_integer(draft.take("partition.duration.ms").value_or("")).value_or(0);
    return time_folders(draft, draft.take("path.format").value_or("?%"), duration_ms);
  }
  if (partitioner == "DefaultPartitioner") return "partition=${partition}";
  std::string folders;
  for (const std::string& name : database::parts_of(draft.take("partition.field.name").value_or("")))
    if (folders.size() < 1 << 16)
      database::add_part(folders, "/", literal_pattern(name) + '=' + placeholder_of(nested_field(draft, name)));
  if (partitioner != "FieldPartitioner" || folders.empty())
    draft.refuse("partitioner.class", "only the default, field, time-based, daily and hourly partitioners translate");
  return folders;
}

void translate_batches(Draft& draft) {
  if (draft.carry("flush.size", "batch.count")) {
    if (parse_integer(draft.settings["batch.count"]) > 1'000'000) draft.settings["batch.count"] = "1000000";
    draft.note("flush.size", Outcome::differs, "an object is also written after batch.time or batch.bytes");
  }
  for (const char* option : {"rotate.interval.ms", "rotate.schedule.interval.ms"})
    if (const std::int64_t ms = parse_integer(draft.take(option).value_or("")).value_or(0); ms > 0) {
      draft.settings["batch.time"] = std::to_string(std::min(ms, 24 * kHourMs)) + "ms";
      draft.note(option, Outcome::differs, "batch.time counts from the arrival of an object's first record");
    }
}

}  // namespace

void translate_s3_sink(Draft& draft) {
  draft.settings["type"] = "s3";
  translate_bucket(draft);
  take_converter(draft, "key");
  translate_format(draft, take_converter(draft, "value"));
  translate_transforms(draft, Side::object_sink);
  const std::string& value = draft.record.value;
  if (draft.settings["format"] == "text" && value != "payload")
    draft.refuse("transforms", "ByteArrayFormat writes values as they are");
  draft.record.conditions.push_back("is_not_null_var(" + value + ')');
  if (value != "payload")
    draft.settings["value"] =
        placeholder_of(draft.settings["format"] == "jsonl" ? "connect_json(" + value + ')' : value);
  draft.settings["escape_path"] = "false";
  std::string path = literal_pattern(draft.take("topics.dir").value_or("topics"));
  database::add_part(path, "/", placeholder_of(draft.record.topic));
  draft.settings["path"] = path + '/' + partition_folders(draft);
  translate_batches(draft);
  draft.note_given({"locale", "timezone", "timestamp.*", "path.format", "partition.duration.ms"}, Outcome::not_needed,
                   "the partitioner does not use it");
  draft.note_given(
      {"storage.class", "schema.generator.class", "s3.part.*", "s3.retry.*", "retry.backoff.ms", "s3.compression.level",
       "s3.http.*", "s3.elastic.*", "schemas.cache.config", "s3.path.style.access.enabled"},
      Outcome::not_needed, "Braid's driver decides this");
}

}  // namespace braid::connect::migrate
