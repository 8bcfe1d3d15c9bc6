// Braid, Apache-2.0.
#include "connect/mongodb/presets.hpp"

#include "connect/database/server_options.hpp"
#include "connect/mongodb/sink.hpp"

namespace braid::connect {

std::vector<Preset> mongodb_presets() {
  using Kind = Option::Kind;
  static const std::vector<Option> options = database::around_tls_options(
      {{"url", Kind::secret, "", "Another name for `uri`."},
       {"uri", Kind::secret, "mongodb://localhost", "The connection string: `mongodb://` or `mongodb+srv://`."},
       {"user", Kind::text, "", "The user name, unless `uri` contains it."},
       {"password", Kind::secret, "", "The user's password."}},
      {{"database", Kind::text, nullptr, "The name of the database."},
       {"collection", Kind::text, nullptr, "The name of the collection."},
       {"id", Kind::pattern, "",
        "The _id of the document to replace, or to delete on a tombstone. Empty: each message is a new document."},
       {"document", Kind::pattern, "",
        "The document, such as `${payload.after}`. If it is null, the document is deleted. Empty: the payload."},
       {"fields.*", Kind::pattern, "", "A field of the document. Without `document`, it has only these fields."},
       {"time_field", Kind::text, "", "A field that receives the message's timestamp, as a date."}});
  static const Driver driver{.family = "MongoDB",
                             .about = "documents, inserted or replaced",
                             .options = options,
                             .open_sink = mongodb::open_sink,
                             .check = database::check_tls_options,
                             .check_node = mongodb::require_library,
                             .url_schemes = "mongodb mongodb+srv"};
  using Tried = Preset::Tried;
  return {
      {"mongodb", "Documents in MongoDB", &driver, {}, {}, Tried::itself, "MongoDB 8 (long suite), a test stand-in"},
      {"documentdb",
       "Documents in Amazon DocumentDB",
       &driver,
       {{"tls.enabled", "true"}},
       {},
       Tried::stand_in,
       "MongoDB 8 (long suite), a test stand-in"},
  };
}

}  // namespace braid::connect
