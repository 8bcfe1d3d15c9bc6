// Braid, Apache-2.0.
#include "runtime/message_storage.hpp"

#include <caf/detail/pretty_type_name.hpp>
#include <caf/sec.hpp>
#include <caf/type_erased_value.hpp>
#include <memory>

namespace braid::detail {

namespace {

/// Presents a message with one element as that element. CAF asks for this when it copies a message element by element.
class MessageAsValue final : public caf::type_erased_value {
 public:
  explicit MessageAsValue(caf::message message) : message_(std::move(message)) {}

  void* get_mutable() override { return message_.get_mutable(0); }
  caf::error load(caf::deserializer& source) override { return message_.load(0, source); }
  caf::rtti_pair type() const override { return message_.type(0); }
  const void* get() const override { return message_.at(0); }
  caf::error save(caf::serializer& sink) const override { return message_.cvals()->save(0, sink); }
  std::string stringify() const override { return message_.cvals()->stringify(0); }
  caf::type_erased_value_ptr copy() const override { return message_.cvals()->copy(0); }

 private:
  caf::message message_;
};

}  // namespace

template <class Base>
SingleValueTuple<Base>::~SingleValueTuple() = default;

template <class Base>
std::size_t SingleValueTuple<Base>::size() const noexcept {
  return 1;
}

template <class Base>
std::uint32_t SingleValueTuple<Base>::type_token() const noexcept {
  // All types that are not built into CAF have the same token.
  return caf::make_type_token<MessageData>();
}

template <class Base>
caf::rtti_pair SingleValueTuple<Base>::type(std::size_t) const noexcept {
  return {0, &type_};
}

template <class Base>
const void* SingleValueTuple<Base>::get(std::size_t) const noexcept {
  return value_;
}

template <class Base>
void* SingleValueTuple<Base>::get_mutable(std::size_t) {
  return value_;
}

template <class Base>
std::string SingleValueTuple<Base>::stringify(std::size_t) const {
  return caf::detail::pretty_type_name(type_);
}

template <class Base>
caf::type_erased_value_ptr SingleValueTuple<Base>::copy(std::size_t) const {
  return std::make_unique<MessageAsValue>(copy_to_message());
}

template <class Base>
caf::error SingleValueTuple<Base>::save(std::size_t, caf::serializer&) const {
  return caf::sec::unknown_type;
}

template <class Base>
caf::error SingleValueTuple<Base>::load(std::size_t, caf::deserializer&) {
  return caf::sec::unknown_type;
}

template class SingleValueTuple<caf::type_erased_tuple>;
template class SingleValueTuple<caf::detail::message_data>;

MessageData::MessageData(const std::type_info& type, void* value) : SingleValueTuple(type, value) {}

MessageData::~MessageData() = default;

caf::message MessageData::copy_to_message() const {
  return caf::message(caf::detail::message_data::cow_ptr(copy(), false));
}

MessageElement::MessageElement(caf::strong_actor_ptr&& from, caf::message_id id, forwarding_stack&& next_stages,
                               const std::type_info& type, void* value)
    : mailbox_element(std::move(from), id, std::move(next_stages)), SingleValueTuple(type, value) {}

MessageElement::~MessageElement() = default;

caf::type_erased_tuple& MessageElement::content() {
  return *this;
}

const caf::type_erased_tuple& MessageElement::content() const {
  return *this;
}

caf::message MessageElement::move_content_to_message() {
  return copy_to_message();
}

caf::message MessageElement::copy_content_to_message() const {
  return copy_to_message();
}

caf::message MessageElement::copy_to_message() const {
  return caf::make_message(SingleValueTuple::stringify(0));
}

}  // namespace braid::detail
