// Braid, Apache-2.0.
#include "runtime/message_dispatch.hpp"

#include <caf/behavior.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/sec.hpp>

namespace braid::detail {

const std::type_info* message_type(const caf::type_erased_tuple& content) {
  return content.size() == 1 ? content.type(0).second : nullptr;
}

void report_no_result(caf::detail::invoke_result_visitor& visitor) {
  visitor(caf::unit);
}

HandlerTable::HandlerTable(std::span<const Row> rows, void* const* handlers) : rows_(rows), handlers_(handlers) {}

HandlerTable::~HandlerTable() = default;

caf::match_case::result HandlerTable::invoke(caf::detail::invoke_result_visitor& visitor,
                                             caf::type_erased_tuple& content) {
  const std::type_info* const type = message_type(content);
  for (std::size_t i = 0; i < rows_.size(); ++i)
    if (rows_[i].message == type)
      return rows_[i].call(handlers_[i], visitor, content) ? caf::match_case::match : caf::match_case::skip;
  return caf::match_case::no_match;
}

ReplyBehavior::ReplyBehavior(const std::type_info& reply) : reply_(reply) {}

ReplyBehavior::~ReplyBehavior() = default;

caf::match_case::result ReplyBehavior::invoke(caf::detail::invoke_result_visitor& visitor,
                                              caf::type_erased_tuple& content) {
  if (message_type(content) == &reply_) {
    on_reply(content);
  } else if (content.match_elements<caf::error>()) {
    caf::error reason = content.get_as<caf::error>(0);
    on_failure(reason);
  } else {
    return caf::match_case::no_match;  // CAF calls again, with the error unexpected_response.
  }
  report_no_result(visitor);
  return caf::match_case::match;
}

void send_request(caf::scheduled_actor& self, caf::actor_control_block* receiver, caf::mailbox_element_ptr request,
                  ReplyBehavior* waiting) {
  caf::behavior behavior;
  behavior.assign(caf::intrusive_ptr<caf::detail::behavior_impl>(waiting, false));
  const caf::message_id id = self.new_request_id(caf::message_priority::normal);
  if (receiver) {
    request->sender = self.ctrl();
    request->mid = id;
    receiver->get()->enqueue(std::move(request), self.context());
  } else {
    self.eq_impl(id.response_id(), self.ctrl(), self.context(), caf::make_error(caf::sec::invalid_argument));
  }
  self.add_multiplexed_response_handler(id.response_id(), std::move(behavior));
}

}  // namespace braid::detail
