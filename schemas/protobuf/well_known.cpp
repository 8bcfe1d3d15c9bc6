// Braid, Apache-2.0.
//
// Serializers import these files without naming them as references. They never change and are never handed out, so of
// their types the names are enough; only options, dates, times and decimals need their fields, to be understood.
#include "schemas/protobuf/protobuf.hpp"

namespace braid::schemas::protobuf {

std::string well_known_file(std::string_view name) {
  constexpr std::pair<std::string_view, std::string_view> kFiles[] = {
      {"google/type/calendar_period.proto", "enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; }"},
      {"google/type/color.proto", "message Color {}"},
      {"google/type/date.proto", "message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"},
      {"google/type/datetime.proto", "message DateTime {} message TimeZone {}"},
      {"google/type/dayofweek.proto", "enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; }"},
      {"google/type/decimal.proto", "message Decimal { string value = 1; }"},
      {"google/type/expr.proto", "message Expr {}"},
      {"google/type/fraction.proto", "message Fraction {}"},
      {"google/type/interval.proto", "message Interval {}"},
      {"google/type/latlng.proto", "message LatLng {}"},
      {"google/type/localized_text.proto", "message LocalizedText {}"},
      {"google/type/money.proto", "message Money {}"},
      {"google/type/month.proto", "enum Month { MONTH_UNSPECIFIED = 0; }"},
      {"google/type/phone_number.proto", "message PhoneNumber { message ShortCode {} }"},
      {"google/type/postal_address.proto", "message PostalAddress {}"},
      {"google/type/quaternion.proto", "message Quaternion {}"},
      {"google/type/timeofday.proto",
       "message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }"},
      {"confluent/type/decimal.proto", "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"},
      {"confluent/type/variant.proto", "message Variant {}"},
      {"confluent/meta.proto",
       "import 'google/protobuf/descriptor.proto';"
       "message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = "
       "4; }"
       "message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }"
       "extend google.protobuf.FileOptions { Meta file_meta = 1088; }"
       "extend google.protobuf.MessageOptions { Meta message_meta = 1088; }"
       "extend google.protobuf.FieldOptions { Meta field_meta = 1088; }"
       "extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }"
       "extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }"}};
  for (const auto& [known, types] : kFiles) {
    if (known != name) continue;
    std::string package(name.substr(0, name.rfind('/')));
    if (const auto slash = package.find('/'); slash != std::string::npos) package[slash] = '.';
    return "syntax = 'proto3'; package " + package + ";" + std::string(types);
  }
  return {};
}

}  // namespace braid::schemas::protobuf
