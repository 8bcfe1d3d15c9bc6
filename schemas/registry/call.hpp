// Braid, Apache-2.0.
//
// One request while it is worked on: what it says, what its caller may see, and what all handlers do alike. Whatever is
// wrong is thrown, as a Refusal or a Denial.
#pragma once

#include "schemas/registry/requests.hpp"
#include "schemas/registry/tables.hpp"

namespace braid::schemas {

class Call {
 public:
  Call(const Tables& all, const Request& asked) : tables(all), request(asked) {}

  const Tables& tables;
  const Request& request;
  Work work;
  std::vector<Record> records;
  std::shared_ptr<const Found> found_for_broker;

  // What it says.
  /// The whole name of the one in the path; empty when the path has none.
  std::string subject() const;
  std::string parameter(const std::string& name) const;
  bool flag(const std::string& name) const;
  /// The part of a list that `offset` and `limit` ask for.
  template <class T>
  std::vector<T> page(std::vector<T> all) const {
    const auto [from, to] = page_of(all.size());
    return {std::make_move_iterator(all.begin() + from), std::make_move_iterator(all.begin() + to)};
  }
  /// Whether `deleted` and `deletedOnly` ask for such a one.
  bool lists(bool is_deleted) const { return flag("deletedOnly") ? is_deleted : !is_deleted || flag("deleted"); }
  /// The version in the path; nothing: the latest.
  std::optional<VersionNumber> version_number() const;
  /// The same, which is there.
  SubjectVersion version(bool even_deleted) const;

  // Who it is.
  std::string whole(std::string_view said) const;
  /// Nothing when it is another tenant's.
  std::optional<std::string_view> said(std::string_view subject) const;
  /// The subject of the path, for a message.
  std::string shown_subject() const { return in_quotes(request.names.front()); }
  bool may_see(std::string_view subject) const;
  /// Also when a schema that it may see refers to it, since that is of no use without.
  bool may_read(const SubjectVersion& at);
  bool may_read(const Entry& entry);
  void demand_reading(const SubjectVersion& at);
  void demand_administrator() const;

  // What handlers share.
  void demand_writable() const;
  void demand_room() const;
  /// With all that it refers to.
  std::unique_ptr<Schema> parse(const Content& content);
  std::vector<Import> imports_of(const Content& content);
  /// In the `format` that is asked for.
  std::string text_of(const Content& content);
  /// With its references as the caller says them.
  void add_entry(Json::Object& object, const Entry& entry);
  Json version_json(const SubjectVersion& at);
  [[noreturn]] void throw_no_subject() const;

 private:
  std::pair<std::ptrdiff_t, std::ptrdiff_t> page_of(std::size_t count) const;
  security::Decision decide_seeing(std::string_view subject) const;
  void add_imports(const Content& content, std::vector<Import>& imports, std::set<std::string_view>& names,
                   std::size_t depth);
};

/// Nothing when there is none.
std::optional<VersionNumber> latest_of(const Versions& versions, bool even_deleted = false);

}  // namespace braid::schemas
