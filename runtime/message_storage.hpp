// Braid, Apache-2.0.
//
// How the broker's messages are stored in CAF's mailboxes and replies.
//
// For each message type, CAF instantiates three tuple classes with serialization and printing, and does so again in
// every source file that sends the type. Our messages hold one value and never leave the process. The specializations
// here therefore keep only the value in the template, and share all other code.
#pragma once

#include <caf/actor_system.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/detail/message_data.hpp>
#include <caf/detail/tuple_vals.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/make_message.hpp>
#include <string>
#include <typeinfo>
#include <utility>

namespace braid::detail {

/// BRAID_MESSAGE sets this for each message type.
template <class T>
inline constexpr bool is_message = false;

/// Implements CAF's tuple interface for one value that a derived class owns. `Base` is caf::type_erased_tuple or a
/// class derived from it.
template <class Base>
class SingleValueTuple : public Base {
 public:
  SingleValueTuple(const std::type_info& type, void* value) : type_(type), value_(value) {}
  SingleValueTuple(const SingleValueTuple&) = delete;
  SingleValueTuple& operator=(const SingleValueTuple&) = delete;
  ~SingleValueTuple() override;

  std::size_t size() const noexcept final;
  std::uint32_t type_token() const noexcept final;
  caf::rtti_pair type(std::size_t position) const noexcept final;
  const void* get(std::size_t position) const noexcept final;
  void* get_mutable(std::size_t position) final;
  /// Returns the name of the type, for log lines about unexpected messages.
  std::string stringify(std::size_t position) const final;
  using Base::copy;
  caf::type_erased_value_ptr copy(std::size_t position) const final;
  /// Messages are not serializable, so these two return an error.
  caf::error save(std::size_t position, caf::serializer& sink) const final;
  caf::error load(std::size_t position, caf::deserializer& source) final;

 protected:
  virtual caf::message copy_to_message() const = 0;

 private:
  const std::type_info& type_;
  void* const value_;
};
extern template class SingleValueTuple<caf::type_erased_tuple>;
extern template class SingleValueTuple<caf::detail::message_data>;

/// The content of a caf::message, which is how replies travel.
class MessageData : public SingleValueTuple<caf::detail::message_data> {
 public:
  MessageData(const std::type_info& type, void* value);
  ~MessageData() override;

 private:
  caf::message copy_to_message() const final;
};

/// A mailbox element that holds its message, so that sending takes one allocation.
class MessageElement : public caf::mailbox_element, public SingleValueTuple<caf::type_erased_tuple> {
 public:
  MessageElement(caf::strong_actor_ptr&& from, caf::message_id id, forwarding_stack&& next_stages,
                 const std::type_info& type, void* value);
  ~MessageElement() override;

  caf::type_erased_tuple& content() final;
  const caf::type_erased_tuple& content() const final;
  /// These two return the name of the type, because CAF calls them only to report a message that nobody expected. A
  /// real copy would instantiate the copy constructors of a message's containers in each source file that sends it.
  caf::message move_content_to_message() final;
  caf::message copy_content_to_message() const final;

 private:
  caf::message copy_to_message() const final;
};

}  // namespace braid::detail

namespace caf {

namespace detail {
template <class T>
requires braid::detail::is_message<T>
class tuple_vals<T> final : public braid::detail::MessageData {
 public:
  explicit tuple_vals(const T& value) : MessageData(typeid(T), &value_), value_(value) {}
  explicit tuple_vals(T&& value) : MessageData(typeid(T), &value_), value_(std::move(value)) {}

  using MessageData::copy;
  message_data* copy() const override { return new tuple_vals(value_); }

 private:
  T value_;
};
}  // namespace detail

template <class T>
requires braid::detail::is_message<T>
class mailbox_element_vals<T> final : public braid::detail::MessageElement {
 public:
  template <class Value>
  mailbox_element_vals(strong_actor_ptr&& from, message_id id, forwarding_stack&& next_stages, Value&& value)
      : MessageElement(std::move(from), id, std::move(next_stages), typeid(T), &value_),
        value_(std::forward<Value>(value)) {}

 private:
  T value_;
};

/// CAF describes each line of a typed interface in a string, for actors in other processes. Nothing reads ours.
template <class Request, class... Replies>
requires braid::detail::is_message<Request>
struct typed_mpi_access<typed_mpi<detail::type_list<Request>, output_tuple<Replies...>>> {
  std::string operator()(const uniform_type_info_map&) const { return {}; }
};

}  // namespace caf

/// Allows a struct as an in-process message. Write it in the global namespace, after the struct.
#define BRAID_MESSAGE(type)           \
  CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type) \
  template <>                         \
  inline constexpr bool braid::detail::is_message<type> = true;
