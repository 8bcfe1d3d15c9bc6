// Braid, Apache-2.0.
//
// What we call of libmongoc, and of the libbson that it brings along.
#pragma once

#include <mongoc/mongoc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <string>

#include "connect/driver/driver.hpp"
#include "model/shared_library.hpp"

namespace braid::connect::mongodb {

struct Library : SharedLibrary {
  Library() : SharedLibrary({"libmongoc-1.0.so.0"}) {
    if (!is_whole()) return;
    mongoc_init();
    mongoc_log_set_handler(nullptr, nullptr);  // it would write to our standard error
    // Its counters go on without their name, which only mongoc_cleanup would remove.
    ::shm_unlink(("/mongoc-" + std::to_string(::getpid())).c_str());
  }
  BRAID_SYMBOL(bson_append_array_begin);
  BRAID_SYMBOL(bson_append_array_end);
  BRAID_SYMBOL(bson_append_binary);
  BRAID_SYMBOL(bson_append_bool);
  BRAID_SYMBOL(bson_append_date_time);
  BRAID_SYMBOL(bson_append_decimal128);
  BRAID_SYMBOL(bson_append_document_begin);
  BRAID_SYMBOL(bson_append_document_end);
  BRAID_SYMBOL(bson_append_double);
  BRAID_SYMBOL(bson_append_int64);
  BRAID_SYMBOL(bson_append_null);
  BRAID_SYMBOL(bson_append_utf8);
  BRAID_SYMBOL(bson_decimal128_from_string);
  BRAID_SYMBOL(bson_destroy);
  BRAID_SYMBOL(bson_new);
  BRAID_SYMBOL(bson_iter_as_int64);
  BRAID_SYMBOL(bson_iter_find);
  BRAID_SYMBOL(bson_iter_init_find);
  BRAID_SYMBOL(bson_iter_next);
  BRAID_SYMBOL(bson_iter_recurse);
  BRAID_SYMBOL(bson_iter_utf8);
  BRAID_SYMBOL(mongoc_bulk_operation_destroy);
  BRAID_SYMBOL(mongoc_bulk_operation_execute);
  BRAID_SYMBOL(mongoc_bulk_operation_insert_with_opts);
  BRAID_SYMBOL(mongoc_bulk_operation_remove_one_with_opts);
  BRAID_SYMBOL(mongoc_bulk_operation_replace_one_with_opts);
  BRAID_SYMBOL(mongoc_client_command_simple);
  BRAID_SYMBOL(mongoc_client_destroy);
  BRAID_SYMBOL(mongoc_client_get_collection);
  BRAID_SYMBOL(mongoc_client_new_from_uri);
  BRAID_SYMBOL(mongoc_client_set_error_api);
  BRAID_SYMBOL(mongoc_collection_create_bulk_operation_with_opts);
  BRAID_SYMBOL(mongoc_collection_destroy);
  BRAID_SYMBOL(mongoc_init);
  BRAID_SYMBOL(mongoc_log_set_handler);
  BRAID_SYMBOL(mongoc_uri_destroy);
  BRAID_SYMBOL(mongoc_uri_new_with_error);
  BRAID_SYMBOL(mongoc_uri_set_option_as_bool);
  BRAID_SYMBOL(mongoc_uri_set_option_as_int32);
  BRAID_SYMBOL(mongoc_uri_set_option_as_utf8);
  BRAID_SYMBOL(mongoc_uri_set_password);
  BRAID_SYMBOL(mongoc_uri_set_username);
};

inline const Library& mongoc() {
  static const Library library;
  if (!library.is_whole()) throw Unavailable("libmongoc is not installed (Debian's package: libmongoc-1.0-0)");
  return library;
}

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

}  // namespace braid::connect::mongodb
