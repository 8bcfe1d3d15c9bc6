// Braid, Apache-2.0.
#include "connect/mongodb/presets.hpp"

#include "connect/database/server_options.hpp"
#include "connect/mongodb/sink.hpp"

namespace braid::connect {

std::vector<Preset> mongodb_presets() {
  using Kind = Option::Kind;
  static const std::vector<Option> options = database::around_tls_options(
      {{"uri", Kind::secret, "mongodb://localhost", "the connection string, `mongodb://` or `mongodb+srv://`"},
       {"user", Kind::text, "", "who logs in, unless `uri` says it"},
       {"password", Kind::secret, "", "the user's"}},
      {{"database", Kind::text, nullptr, "its name"},
       {"collection", Kind::text, nullptr, "its name"},
       {"id", Kind::pattern, "",
        "the _id of the document that is replaced, or deleted by a tombstone; else each is new"},
       {"document", Kind::pattern, "", "an object, as `${payload.after}`; none deletes. Else the payload"},
       {"fields.*", Kind::pattern, "", "a field of the document; without `document` it has only these"},
       {"time_field", Kind::text, "", "a field that gets the message's time, as a date"}});
  static const Driver driver{"MongoDB", "documents, inserted or replaced", options, mongodb::open_sink,
                             nullptr,   database::check_tls_options};
  using Tried = Preset::Tried;
  return {
      {"mongodb", "Documents in MongoDB", &driver, {}, {}, Tried::itself, "MongoDB 8 (long suite), a stand-in of ours"},
      {"documentdb",
       "Documents in Amazon DocumentDB",
       &driver,
       {{"tls.enabled", "true"}},
       {},
       Tried::stand_in,
       "MongoDB 8 (long suite), a stand-in of ours"},
  };
}

}  // namespace braid::connect
