// Braid, Apache-2.0.
//
// How a message finds its handler, and how a reply finds the callbacks of its request.
//
// For each handler, CAF instantiates a class with a pattern matcher, and it keeps the handlers of an actor in a
// std::tuple. A handler of ours takes one message, so comparing one type is enough. The code here instantiates one
// small function for each handler. A behavior with any other kind of handler, or with a timeout, uses CAF's own
// classes.
#pragma once

#include <caf/actor_control_block.hpp>
#include <caf/detail/behavior_impl.hpp>
#include <caf/fwd.hpp>
#include <span>
#include <type_traits>
#include <typeinfo>
#include <utility>

#include "runtime/message_storage.hpp"

namespace braid::detail {

/// The parameter type of a callable that has exactly one.
template <class F>
struct ParameterOf {};
template <class F>
requires requires {
  &F::operator();
}
struct ParameterOf<F> : ParameterOf<decltype(&F::operator())> {};
template <class Result, class Class, class Parameter>
struct ParameterOf<Result (Class::*)(Parameter)> : std::type_identity<Parameter> {};
template <class Result, class Class, class Parameter>
struct ParameterOf<Result (Class::*)(Parameter) const> : std::type_identity<Parameter> {};

template <class F>
using HandledMessage = std::remove_cvref_t<typename ParameterOf<F>::type>;
template <class F>
concept MessageHandler = is_message<HandledMessage<F>>;

/// Returns the type of the message, or null if `content` is not one value of a type that CAF does not know. The address
/// identifies the type, because all actors are linked into one program.
const std::type_info* message_type(const caf::type_erased_tuple& content);

/// Calls the handler with the message in `content`. A handler that may change its message gets a copy of a shared one.
template <class F>
decltype(auto) call_handler(F& handler, caf::type_erased_tuple& content) {
  using Message = HandledMessage<F>;
  if constexpr (std::is_same_v<typename ParameterOf<F>::type, Message&>) {
    caf::message copy;
    if (content.shared()) copy = caf::message::copy(content);
    return handler(*static_cast<Message*>(copy.empty() ? content.get_mutable(0) : copy.get_mutable(0)));
  } else {
    return handler(*static_cast<const Message*>(content.get(0)));
  }
}

/// Tells CAF that a handler has returned nothing.
void report_no_result(caf::detail::invoke_result_visitor& visitor);

/// The part of an actor's behavior that does not depend on its handlers.
class HandlerTable : public caf::detail::behavior_impl {
 public:
  struct Row {
    const std::type_info* message;
    /// Returns false if the handler skips the message.
    bool (*call)(void* handler, caf::detail::invoke_result_visitor& visitor, caf::type_erased_tuple& content);
  };

  /// `handlers` has one entry for each row. Both belong to the derived class.
  HandlerTable(std::span<const Row> rows, void* const* handlers);
  ~HandlerTable() override;

  caf::match_case::result invoke(caf::detail::invoke_result_visitor& visitor, caf::type_erased_tuple& content) final;

 private:
  const std::span<const Row> rows_;
  void* const* const handlers_;
};

template <class F>
struct HandlerSlot {
  F handler;

  static bool call(void* slot, caf::detail::invoke_result_visitor& visitor, caf::type_erased_tuple& content) {
    F& handler = static_cast<HandlerSlot*>(slot)->handler;
    if constexpr (std::is_void_v<decltype(call_handler(handler, content))>) {
      call_handler(handler, content);
      report_no_result(visitor);
      return true;
    } else {
      auto result = call_handler(handler, content);
      return visitor.visit(result);
    }
  }
};

/// Waits for the reply to one request. A reply of another type counts as a failure.
class ReplyBehavior : public caf::detail::behavior_impl {
 public:
  explicit ReplyBehavior(const std::type_info& reply);
  ~ReplyBehavior() override;

  caf::match_case::result invoke(caf::detail::invoke_result_visitor& visitor, caf::type_erased_tuple& content) final;

 private:
  virtual void on_reply(caf::type_erased_tuple& content) = 0;
  virtual void on_failure(caf::error& reason) = 0;

  const std::type_info& reply_;
};

template <class Done, class Failed>
class ReplyCallbacks final : public ReplyBehavior {
 public:
  ReplyCallbacks(Done&& done, Failed&& failed)
      : ReplyBehavior(typeid(HandledMessage<Done>)), done_(std::move(done)), failed_(std::move(failed)) {}

 private:
  void on_reply(caf::type_erased_tuple& content) override { call_handler(done_, content); }
  void on_failure(caf::error& reason) override { failed_(std::move(reason)); }

  Done done_;
  Failed failed_;
};

/// Sends `request` from `self`, and takes ownership of `waiting`. A request to a null receiver fails.
void send_request(caf::scheduled_actor& self, caf::actor_control_block* receiver, caf::mailbox_element_ptr request,
                  ReplyBehavior* waiting);

}  // namespace braid::detail

namespace caf::detail {

template <braid::detail::MessageHandler... Handlers>
class default_behavior_impl<std::tuple<trivial_match_case<Handlers>...>> final
    : public braid::detail::HandlerTable,
      private braid::detail::HandlerSlot<Handlers>... {
 public:
  explicit default_behavior_impl(Handlers&&... handlers)
      : HandlerTable(kRows, slots_), braid::detail::HandlerSlot<Handlers>{std::move(handlers)}... {}

 private:
  static constexpr Row kRows[] = {
      {&typeid(braid::detail::HandledMessage<Handlers>), &braid::detail::HandlerSlot<Handlers>::call}...};
  void* const slots_[sizeof...(Handlers)] = {static_cast<braid::detail::HandlerSlot<Handlers>*>(this)...};
};

}  // namespace caf::detail
