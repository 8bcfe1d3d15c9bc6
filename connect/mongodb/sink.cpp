// Braid, Apache-2.0.
#include "connect/mongodb/sink.hpp"

#include <algorithm>

#include "connect/database/values.hpp"
#include "connect/driver/refusal_run.hpp"
#include "connect/mongodb/document.hpp"

namespace braid::connect::mongodb {
namespace {

constexpr std::uint32_t kMostDocumentBytes = (16 << 20) - 1024;

Owned<mongoc_client_t> client_for(const Options& options) {
  const Library& it = mongoc();
  bson_error_t error;
  const Owned<mongoc_uri_t> uri(it.mongoc_uri_new_with_error(options.text("uri").c_str(), &error),
                                it.mongoc_uri_destroy);
  if (!uri) throw Unavailable("`uri` is not a MongoDB connection string");  // its own words would show the password
  const auto timeout_ms = static_cast<std::int32_t>(std::min<std::int64_t>(options.number("timeout"), INT32_MAX));
  for (const char* name : {"connectTimeoutMS", "socketTimeoutMS", "serverSelectionTimeoutMS"})
    it.mongoc_uri_set_option_as_int32(uri.get(), name, timeout_ms);
  it.mongoc_uri_set_option_as_bool(uri.get(), "retryWrites", false);  // the runtime tries again
  if (options.flag("tls.enabled")) it.mongoc_uri_set_option_as_bool(uri.get(), "tls", true);
  const auto given = [&](const char* name) {
    return options.text(name).empty() ? nullptr : options.text(name).c_str();
  };
  if (const char* file = given("tls.ca")) it.mongoc_uri_set_option_as_utf8(uri.get(), "tlsCAFile", file);
  if (const char* file = given("tls.certificate"))
    it.mongoc_uri_set_option_as_utf8(uri.get(), "tlsCertificateKeyFile", file);
  if (const char* user = given("user")) it.mongoc_uri_set_username(uri.get(), user);
  if (const char* password = given("password")) it.mongoc_uri_set_password(uri.get(), password);
  Owned<mongoc_client_t> client(it.mongoc_client_new_from_uri(uri.get()), it.mongoc_client_destroy);
  if (!client) throw Unavailable("the servers that `uri` names cannot be found");
  it.mongoc_client_set_error_api(client.get(), MONGOC_ERROR_API_VERSION_2);
  return client;
}

/// As a filter, {"$ne": null} would be a question that any document answers.
bool has_list_or_operator(const Json& id) {
  if (const auto* fields = id.get<Json::Object>())
    for (const auto& [name, value] : *fields)
      if (name.starts_with('$') || has_list_or_operator(value)) return true;
  return id.get<Json::Array>() != nullptr;
}

struct Write {
  std::size_t index;                         ///< in the batch
  std::optional<Document> filter, document;  ///< an insertion has no filter, a deletion no document
};

struct WriteError {
  std::size_t index = 0;  ///< among those that were sent
  std::int64_t code = 0;
  std::string message;

  /// A bad value, type, name or _id; a validator; a duplicate in an index; too large or too deep for the collection or
  /// an index.
  bool blames_document() const {
    for (const std::int64_t each :
         {2, 14, 15, 22, 52, 53, 55, 56, 57, 66, 121, 171, 10334, 11000, 16755, 17280, 17419, 17420})
      if (code == each) return true;
    return false;
  }
  bool is_duplicate_id() const {
    const std::size_t at = message.find(" index: ");
    return code == 11000 && at != message.npos && (message + " ").compare(at, 13, " index: _id_ ") == 0;
  }
};

std::vector<WriteError> errors_in(const bson_t* reply, const char* list) {
  const Library& it = mongoc();
  std::vector<WriteError> errors;
  bson_iter_t found, each, field;
  if (!it.bson_iter_init_find(&found, reply, list) || !it.bson_iter_recurse(&found, &each)) return errors;
  const auto has = [&](const char* name) {
    return it.bson_iter_recurse(&each, &field) && it.bson_iter_find(&field, name);
  };
  while (it.bson_iter_next(&each)) {
    WriteError& error = errors.emplace_back();
    if (has("index")) error.index = static_cast<std::size_t>(it.bson_iter_as_int64(&field));
    if (has("code")) error.code = it.bson_iter_as_int64(&field);
    if (const char* text = has("errmsg") ? it.bson_iter_utf8(&field, nullptr) : nullptr) error.message = text;
  }
  return errors;
}

class MongoSink final : public Sink {
 public:
  MongoSink(const Task& task, const Options& options)
      : task_(task),
        id_(database::pattern_if_given(options, "id")),
        document_(database::pattern_if_given(options, "document")),
        fields_(database::patterns_below(options, "fields")),
        time_field_(options.text("time_field")),
        client_(client_for(options)),
        collection_(mongoc().mongoc_client_get_collection(client_.get(), options.text("database").c_str(),
                                                          options.text("collection").c_str()),
                    mongoc().mongoc_collection_destroy),
        bulk_options_("ordered", id_.has_value()),
        upsert_("upsert", true) {
    bulk_options_.add("writeConcern", Json::Object{{"w", "majority"}, {"j", true}});
    bson_error_t error;
    if (!mongoc().mongoc_client_command_simple(client_.get(), options.text("database").c_str(),
                                               Document("ping", 1).get(), nullptr, nullptr, &error))
      throw Unavailable(error.message);
  }

  std::vector<Rejection> write(std::span<const Item> items) override {
    std::vector<Rejection> rejections;
    std::vector<Write> writes;
    for (std::size_t index = 0; index < items.size(); ++index) {
      try {
        writes.push_back(write_of(index, items[index]));
      } catch (const Refused& error) {
        rejections.push_back({index, error.what()});
      }
    }
    stop_at_long_run(task_, items, rejections);
    for (std::span<const Write> left = writes; !left.empty();) left = left.subspan(send(left, rejections));
    return rejections;
  }

 private:
  Json id_of(const ItemView& view) const {
    const Item& item = view.item();
    // The time tells a topic that was made anew, whose offsets begin again.
    if (!id_)
      return item.topic + "/" + std::to_string(item.own_partition()) + "/" + std::to_string(item.own_offset()) + "/" +
             std::to_string(item.time_ms);
    Json id = id_->value(view);
    if (id.get<std::nullptr_t>()) throw Refused("it has no value for `id`");
    if (has_list_or_operator(id)) throw Refused("its `id` has a list, or a name that begins with $");
    database::expect_own_key(*id_, view);
    return id;
  }

  Write write_of(std::size_t index, const Item& item) const {
    const ItemView view(item);
    const Json id = id_of(view);
    Write write{index, {}, {}};
    if (id_) write.filter.emplace("_id", id);
    Json body = !item.value       ? Json()
                : document_       ? database::row_of(*document_, view)
                : fields_.empty() ? database::fields_of(view.document())
                                  : Json::Object();
    if (body.get<std::nullptr_t>() && id_) return write;
    Document& document = write.document.emplace("_id", id);
    if (!time_field_.empty()) document.add_date(time_field_, item.time_ms);
    for (const auto& [name, pattern] : fields_) document.add(name, pattern.value(view));
    for (const auto& [name, value] : database::fields_of(std::move(body))) {
      if (name.starts_with('$')) throw Refused("the name of a field begins with $");
      if (name == "_id" && !id_) throw Refused("it has an _id of its own: name that in `id`");
      if (!is_set_by_options(name)) document.add(name, value);
    }
    if (document.get()->len > kMostDocumentBytes) throw Refused("a document must be at most 16 MiB");
    return write;
  }

  bool is_set_by_options(const std::string& name) const {
    for (const auto& field : fields_)
      if (field.first == name) return true;
    return name == "_id" || (name == time_field_ && !name.empty());
  }

  bool add(mongoc_bulk_operation_t* bulk, const Write& write, bson_error_t* error) const {
    const Library& it = mongoc();
    if (!write.filter) return it.mongoc_bulk_operation_insert_with_opts(bulk, write.document->get(), nullptr, error);
    if (!write.document)
      return it.mongoc_bulk_operation_remove_one_with_opts(bulk, write.filter->get(), nullptr, error);
    return it.mongoc_bulk_operation_replace_one_with_opts(bulk, write.filter->get(), write.document->get(),
                                                          upsert_.get(), error);
  }

  /// Returns how many at the front are done with. Writes that have an order end at the first that fails.
  std::size_t send(std::span<const Write> writes, std::vector<Rejection>& rejections) {
    const Owned<mongoc_bulk_operation_t> bulk(
        mongoc().mongoc_collection_create_bulk_operation_with_opts(collection_.get(), bulk_options_.get()),
        mongoc().mongoc_bulk_operation_destroy);
    bson_error_t error;
    std::size_t count = 0;
    while (count < writes.size() && add(bulk.get(), writes[count], &error)) ++count;
    if (count == 0) return rejections.push_back({writes[0].index, error.message}), 1;
    bson_t reply;
    const bool has_succeeded = mongoc().mongoc_bulk_operation_execute(bulk.get(), &reply, &error) != 0;
    const Owned<_bson_t> owned(&reply, mongoc().bson_destroy);
    if (has_succeeded) return count;
    const std::vector<WriteError> errors = errors_in(&reply, "writeErrors");
    if (const auto late = errors_in(&reply, "writeConcernErrors"); !late.empty()) throw Unavailable(late[0].message);
    // The library sends a long batch in parts, and one of them may not have been answered.
    if (errors.empty() || (!id_ && inserted(&reply) + errors.size() != count)) throw Unavailable(error.message);
    for (const WriteError& each : errors) {
      if (!each.blames_document() || each.index >= count) throw Unavailable(each.message);
      if (id_ || !each.is_duplicate_id()) rejections.push_back({writes[each.index].index, each.message});
    }
    return id_ ? errors[0].index + 1 : count;
  }

  static std::size_t inserted(const bson_t* reply) {
    bson_iter_t found;
    return mongoc().bson_iter_init_find(&found, reply, "nInserted")
               ? static_cast<std::size_t>(mongoc().bson_iter_as_int64(&found))
               : 0;
  }

  const Task& task_;
  std::optional<Pattern> id_, document_;
  database::NamedPatterns fields_;
  std::string time_field_;
  Owned<mongoc_client_t> client_;
  Owned<mongoc_collection_t> collection_;
  Document bulk_options_, upsert_;
};

}  // namespace

std::unique_ptr<Sink> open_sink(const Task& task) {
  return std::make_unique<MongoSink>(task, task.options);
}

void require_library(const Options&) {
  mongoc();
}

}  // namespace braid::connect::mongodb
