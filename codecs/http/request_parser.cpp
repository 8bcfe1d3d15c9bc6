// Braid, Apache-2.0.
#include "codecs/http/request_parser.hpp"

#include <http_parser.h>

#include <algorithm>

namespace braid::http {

/// The library's parser with its callbacks. A callback that has something to tell pauses the parser, which then returns
/// to `advance` with the place where it stopped.
struct RequestParser::Syntax {
  http_parser parser{};
  http_parser_settings callbacks{};

  explicit Syntax(RequestParser& whole) {
    http_parser_init(&parser, HTTP_REQUEST);
    parser.data = &whole;
    http_parser_settings_init(&callbacks);
    callbacks.on_message_begin = [](http_parser* at) { return self(at).begin(), 0; };
    callbacks.on_url = [](http_parser* at, const char* text, std::size_t size) {
      self(at).head_.target.append(text, size);
      return 0;
    };
    callbacks.on_header_field = [](http_parser* at, const char* text, std::size_t size) {
      RequestParser& owner = self(at);
      if (owner.in_body_) return 0;  // behind a chunked body; nobody asks for those
      if (owner.head_.fields.empty() || std::exchange(owner.in_value_, false)) owner.head_.fields.emplace_back();
      std::string& name = owner.head_.fields.back().first;
      for (const char c : std::string_view(text, size))
        name += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
      return 0;
    };
    callbacks.on_header_value = [](http_parser* at, const char* text, std::size_t size) {
      RequestParser& owner = self(at);
      if (owner.in_body_) return 0;
      owner.in_value_ = true;
      owner.head_.fields.back().second.append(text, size);
      return 0;
    };
    callbacks.on_headers_complete = [](http_parser* at) {
      RequestParser& owner = self(at);
      RequestHead& head = owner.head_;
      owner.in_body_ = true;
      if (at->http_major != 1) return owner.fail(505, "wrong_version", "this port speaks HTTP/1.1");
      head.method = http_method_str(static_cast<http_method>(at->method));
      head.keep_alive = http_should_keep_alive(at) != 0;
      head.is_1_0 = at->http_minor == 0;
      const bool chunked = (at->flags & F_CHUNKED) != 0;
      if (!chunked && (at->flags & F_CONTENTLENGTH) != 0) head.length = at->content_length;
      head.has_body = chunked || head.length.value_or(0) > 0;
      owner.event_ = Event::head;
      http_parser_pause(at, 1);
      return 0;
    };
    callbacks.on_body = [](http_parser* at, const char* text, std::size_t size) {
      RequestParser& owner = self(at);
      if (size > owner.max_body_bytes_ - owner.body_.size())
        return owner.fail(413, "too_large",
                          "the body is longer than " + std::to_string(owner.max_body_bytes_) + " bytes");
      owner.body_.append(text, size);
      return 0;
    };
    callbacks.on_message_complete = [](http_parser* at) {
      self(at).event_ = Event::complete;
      http_parser_pause(at, 1);
      return 0;
    };
  }

  static RequestParser& self(http_parser* parser) { return *static_cast<RequestParser*>(parser->data); }
};

std::string_view RequestHead::field(std::string_view name) const {
  const auto found = std::find_if(fields.begin(), fields.end(), [&](const auto& field) { return field.first == name; });
  return found == fields.end() ? std::string_view{} : std::string_view(found->second);
}

RequestParser::RequestParser() : syntax_(std::make_unique<Syntax>(*this)) {}
RequestParser::~RequestParser() = default;

void RequestParser::begin() {
  head_ = {};
  body_.clear();
  head_bytes_ = max_body_bytes_ = 0;
  in_body_ = in_value_ = false;
}

int RequestParser::fail(int status, std::string_view code, std::string reason) {
  refusal_ = {status, code, std::move(reason)};
  event_ = Event::failed;
  return -1;
}

RequestParser::Event RequestParser::advance(std::string_view& bytes) {
  if (event_ == Event::failed || bytes.empty()) return event_ == Event::failed ? event_ : Event::need_more;
  event_ = Event::need_more;
  http_parser& parser = syntax_->parser;
  http_parser_pause(&parser, 0);
  const std::size_t taken = http_parser_execute(&parser, &syntax_->callbacks, bytes.data(), bytes.size());
  bytes.remove_prefix(std::min(taken, bytes.size()));
  if (event_ == Event::need_more && HTTP_PARSER_ERRNO(&parser) != HPE_OK)
    fail(400, "bad_request",
         std::string("this is not an HTTP request: ") + http_errno_description(HTTP_PARSER_ERRNO(&parser)));
  if (!in_body_ || event_ == Event::head) head_bytes_ += taken;
  if (head_bytes_ > kMaxHeadBytes && event_ != Event::failed)
    fail(431, "head_too_large",
         "the request line and the headers are longer than " + std::to_string(kMaxHeadBytes) + " bytes");
  return event_;
}

}  // namespace braid::http
