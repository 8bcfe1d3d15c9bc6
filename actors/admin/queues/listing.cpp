// Braid, Apache-2.0.
#include "actors/admin/queues/listing.hpp"

#include <fmt/format.h>

#include "config/name_pattern.hpp"
#include "security/text.hpp"

namespace braid {
namespace {

/// "a,b.c": fields of objects in objects have dots. None: all.
Json only_columns(const Json& object, std::string_view columns) {
  if (columns.empty() || !object.get<Json::Object>()) return object;
  Json::Object kept;
  for (const auto& [name, value] : *object.get<Json::Object>()) {
    std::string inner;
    bool is_whole = false;
    for (std::string_view rest = columns; !rest.empty();) {
      std::string_view column = security::take_until(rest, ',');
      if (security::take_until(column, '.') != name) continue;
      is_whole = is_whole || column.empty();
      inner.append(column) += ',';
    }
    if (!inner.empty()) kept.emplace_back(name, is_whole ? value : only_columns(value, inner));
  }
  return kept;
}

/// Numbers by their values, texts by theirs.
std::pair<std::int64_t, std::string> sort_key(const Json& row, std::string_view column) {
  const Json* at = &row;
  while (at && !column.empty()) at = at->find(security::take_until(column, '.'));
  if (!at) return {};
  if (const auto* number = at->get<std::int64_t>()) return {*number, {}};
  return {0, at->get<std::string>() ? *at->get<std::string>() : to_json(*at)};
}

class ListWriter {
 public:
  ListWriter(Listing listing, const CallArguments& given)
      : listing_(std::move(listing)), given_(given), columns_(given.text("columns")) {}

  /// The error is a sentence.
  Outcome<std::string> choose() {
    const std::string name = given_.text("name"), column = given_.text("sort");
    std::optional<NamePattern> pattern;
    if (given_.flag("use_regex")) {
      auto made = NamePattern::compile("(?is).*(?:" + name + ").*");
      if (!made) return Unexpected{"'name' is not a valid regular expression"};
      pattern = std::move(*made);
    }
    for (std::size_t i = 0; i < listing_.count; ++i)
      if (const std::string_view its = listing_.names(i).second;
          pattern ? pattern->matches(its) : its.find(name) != its.npos)
        order_.push_back(i);
    std::vector<std::pair<std::string_view, std::string_view>> names(listing_.count);
    std::vector<std::pair<std::int64_t, std::string>> keys(column.empty() ? 0 : listing_.count);
    for (const std::size_t i : order_) {
      names[i] = listing_.names(i);
      if (!column.empty()) keys[i] = sort_key(listing_.row(i), column);
    }
    std::ranges::stable_sort(order_, [&](std::size_t a, std::size_t b) {
      return keys.empty() || keys[a] == keys[b] ? names[a] < names[b] : keys[a] < keys[b];
    });
    if (given_.flag("sort_reverse")) std::ranges::reverse(order_);
    return given_.has("page") ? cut_page() : ok;
  }

  bool write(std::string& text) {
    if (next_ == 0) text += front_;
    if (next_ < order_.size())
      text.append(next_ == 0 ? "" : ",").append(to_json(only_columns(listing_.row(order_[next_]), columns_)));
    if (++next_ < order_.size()) return true;
    text += front_.size() == 1 ? "]\n" : "]}\n";
    return false;
  }

 private:
  Outcome<std::string> cut_page() {
    const auto page = static_cast<std::size_t>(given_.number("page", 1)),
               size = static_cast<std::size_t>(given_.number("page_size", 100));
    const std::size_t found = order_.size(), pages = (found + size - 1) / size;
    if (page > std::max<std::size_t>(pages, 1)) return Unexpected{"page_out_of_range"};
    order_.resize(std::min(found, page * size));
    order_.erase(order_.begin(), order_.begin() + static_cast<std::ptrdiff_t>((page - 1) * size));
    front_ = fmt::format(
        R"({{"filtered_count":{},"item_count":{},"page":{},"page_count":{},"page_size":{},"total_count":{},"items":[)",
        found, order_.size(), page, pages, size, listing_.count);
    return ok;
  }

  const Listing listing_;
  const CallArguments given_;
  const std::string columns_;
  std::vector<std::size_t> order_;
  std::string front_ = "[";
  std::size_t next_ = 0;
};

}  // namespace

void answer_listing(AdminCall& call, Listing listing) {
  const auto writer = call.share<ListWriter>(std::move(listing), call.given);
  const auto chosen = std::make_shared<Outcome<std::string>>(ok);
  call.elsewhere([writer, chosen] { *chosen = writer->choose(); },
                 [&call, writer, chosen] {
                   if (!*chosen) return call.invalid(chosen->error());
                   call.pour("application/json", [writer](std::string& text) { return writer->write(text); });
                 });
}

void answer_columns(AdminCall& call, Json object) {
  call.answer(made_elsewhere(
      [object = std::move(object), columns = call.given.text("columns")] { return only_columns(object, columns); }));
}

}  // namespace braid
