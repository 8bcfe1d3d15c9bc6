// Braid, Apache-2.0.
#include "codecs/amqp10/descriptors.hpp"

#include <utility>

namespace braid::amqp10 {

Descriptor descriptor_named(std::string_view name) {
  using enum Descriptor;
  static constexpr std::pair<std::string_view, Descriptor> names[] = {
      {"amqp:open:list", open},
      {"amqp:begin:list", begin},
      {"amqp:attach:list", attach},
      {"amqp:flow:list", flow},
      {"amqp:transfer:list", transfer},
      {"amqp:disposition:list", disposition},
      {"amqp:detach:list", detach},
      {"amqp:end:list", end},
      {"amqp:close:list", close},
      {"amqp:error:list", error},
      {"amqp:received:list", received},
      {"amqp:accepted:list", accepted},
      {"amqp:rejected:list", rejected},
      {"amqp:released:list", released},
      {"amqp:modified:list", modified},
      {"amqp:source:list", source},
      {"amqp:target:list", target},
      {"amqp:coordinator:list", coordinator},
      {"amqp:declare:list", declare},
      {"amqp:discharge:list", discharge},
      {"amqp:transactional-state:list", transactional_state},
      {"amqp:sasl-init:list", sasl_init},
      {"amqp:sasl-response:list", sasl_response},
      {"amqp:header:list", header},
      {"amqp:delivery-annotations:map", delivery_annotations},
      {"amqp:message-annotations:map", message_annotations},
      {"amqp:properties:list", properties},
      {"amqp:application-properties:map", application_properties},
      {"amqp:data:binary", data},
      {"amqp:amqp-sequence:list", sequence},
      {"amqp:amqp-value:*", value},
      {"amqp:footer:map", footer},
      {"amqp:sql-filter", sql_filter},
      {"amqp:properties-filter", properties_filter},
      {"amqp:application-properties-filter", application_properties_filter},
      {"apache.org:no-local-filter:list", no_local_filter},
      {"apache.org:selector-filter:string", selector_filter},
      {"rabbitmq:stream-offset-spec", stream_offset},
      {"rabbitmq:stream-filter", stream_filter},
      {"rabbitmq:stream-match-unfiltered", stream_match_unfiltered},
  };
  for (const auto& [known, descriptor] : names)
    if (known == name) return descriptor;
  return unknown;
}

}  // namespace braid::amqp10
