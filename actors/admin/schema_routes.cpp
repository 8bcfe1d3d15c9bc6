// Braid, Apache-2.0.
//
// The Schema Registry, at Confluent's paths (docs/schema-registry.md).
#include "actors/admin/routes.hpp"

namespace braid {
namespace {

/// A longer answer is not copied on a loop.
constexpr std::size_t kCopiedHereBytes = 256 << 10;

AdminResponse response_of(const std::shared_ptr<schemas::Reply>& reply) {
  AdminResponse response;
  response.status = reply->status;
  response.text_type = kRegistryType;
  response.denial = reply->denial;
  if (reply->text.size() <= kCopiedHereBytes)
    response.text = std::move(reply->text);
  else
    response.make_body = [reply](AdminResponse& made) { made.text = std::move(reply->text); };
  return response;
}

void pass_on(schemas::Handler handler, bool only_looks, AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  auto asked = std::make_shared<schemas::Request>(
      schemas::Request{handler, request.names, request.query, request.body, request.rights});
  api.ask_registry({std::move(asked), only_looks, request.body_bytes},
                   [reply = std::move(reply)](const Result<RegistryAnswered, AdminError>& answered) {
                     reply(answered ? response_of(answered->reply)
                                    : registry_error(status_of(answered.error().code), answered.error().text));
                   });
}

template <schemas::Handler handler>
void looks(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  pass_on(handler, true, api, request, std::move(reply));
}

template <schemas::Handler handler>
void works(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  pass_on(handler, false, api, request, std::move(reply));
}

constexpr Need kSeeSubject{Need::Of::subject, Verb::describe}, kWriteSubject{Need::Of::subject, Verb::write};
constexpr Need kDeleteSubject{Need::Of::subject, Verb::remove},
    kConfigureSubject{Need::Of::subject, Verb::alter_configs};
constexpr auto kBody = AdminRoute::Body::needed;
/// Its quotes are escaped.
constexpr std::size_t kSchemaBodyBytes = 2 * schemas::kMaxSchemaBytes;

constexpr AdminRoute kSchemaRoutes[] = {
    {"GET", "/subjects", kLogIn, looks<schemas::list_subjects>},
    {"POST", "/subjects/*", kSeeSubject, works<schemas::look_up_schema>, kBody, kSchemaBodyBytes},
    {"DELETE", "/subjects/*", kDeleteSubject, works<schemas::delete_subject>},
    {"GET", "/subjects/*/versions", kSeeSubject, looks<schemas::list_versions>},
    {"POST", "/subjects/*/versions", kWriteSubject, works<schemas::register_schema>, kBody, kSchemaBodyBytes},
    // A reference may give leave for these two, which only the registry knows.
    {"GET", "/subjects/*/versions/*", kLogIn, looks<schemas::get_version>},
    {"GET", "/subjects/*/versions/*/schema", kLogIn, looks<schemas::get_version_text>},
    {"DELETE", "/subjects/*/versions/*", kDeleteSubject, works<schemas::delete_version>},
    {"GET", "/subjects/*/versions/*/referencedby", kSeeSubject, looks<schemas::list_referrers>},
    {"POST", "/compatibility/subjects/*/versions", kSeeSubject, works<schemas::test_compatibility>, kBody,
     kSchemaBodyBytes},
    {"POST", "/compatibility/subjects/*/versions/*", kSeeSubject, works<schemas::test_compatibility>, kBody,
     kSchemaBodyBytes},
    {"GET", "/schemas", kLogIn, looks<schemas::list_schemas>},
    {"GET", "/schemas/types", kLogIn, looks<schemas::list_languages>},
    {"GET", "/schemas/ids/*", kLogIn, looks<schemas::get_schema>},
    {"GET", "/schemas/ids/*/schema", kLogIn, looks<schemas::get_schema_text>},
    {"GET", "/schemas/ids/*/subjects", kLogIn, looks<schemas::list_subjects_of_schema>},
    {"GET", "/schemas/ids/*/versions", kLogIn, looks<schemas::list_versions_of_schema>},
    {"GET", "/schemas/guids/*", kLogIn, looks<schemas::get_schema_by_guid>},
    {"GET", "/contexts", kLogIn, looks<schemas::list_contexts>},
    {"GET", "/config", kLogIn, looks<schemas::get_config>},
    {"PUT", "/config", kAdminister, works<schemas::set_config>, kBody},
    {"DELETE", "/config", kAdminister, works<schemas::delete_config>},
    {"GET", "/config/*", kSeeSubject, looks<schemas::get_config>},
    {"PUT", "/config/*", kConfigureSubject, works<schemas::set_config>, kBody},
    {"DELETE", "/config/*", kConfigureSubject, works<schemas::delete_config>},
    {"GET", "/mode", kLogIn, looks<schemas::get_mode>},
    {"PUT", "/mode", kAdminister, works<schemas::set_mode>, kBody},
    {"DELETE", "/mode", kAdminister, works<schemas::delete_mode>},
    {"GET", "/mode/*", kSeeSubject, looks<schemas::get_mode>},
    {"PUT", "/mode/*", kAdminister, works<schemas::set_mode>, kBody},
    {"DELETE", "/mode/*", kAdminister, works<schemas::delete_mode>},
};

}  // namespace

std::span<const AdminRoute> schema_routes() {
  return kSchemaRoutes;
}

bool is_registry_path(std::string_view path) {
  const std::string_view first = path.substr(0, path.find('/', 1));
  // Serializers ask for associations, and go on without when they understand the 404.
  return first == "/subjects" || first == "/schemas" || first == "/compatibility" || first == "/config" ||
         first == "/mode" || first == "/contexts" || first == "/associations";
}

AdminResponse registry_error(int status, std::string message) {
  const std::int32_t code = status == 403 ? 40301 : status == 413 ? 42209 : status == 504 ? 50002 : status;
  return {status, Json(), {}, to_json(schemas::error_body(code, std::move(message))), kRegistryType};
}

}  // namespace braid
