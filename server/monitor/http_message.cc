// This is the only source that includes Boost.Beast, which is slow to compile.
#include "server/monitor/http_message.h"

#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <cstdint>
#include <utility>

namespace holdfast::monitor {
namespace {

namespace http = boost::beast::http;

// The page may load only what this port serves, may run no inline code, and may not be framed.
constexpr char kContentSecurityPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

std::string Copy(boost::beast::string_view text) { return {text.data(), text.size()}; }

// A server must also accept a target of the form "http://host/path", whose host then counts.
bool SplitTarget(std::string_view target, Request& request) {
  target = target.substr(0, target.find('?'));
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!target.starts_with(scheme)) continue;
    target.remove_prefix(scheme.size());
    request.host = target.substr(0, target.find('/'));
    target.remove_prefix(request.host.size());
    if (target.empty()) target = "/";
  }
  request.path = target;
  return target.starts_with('/');
}

// HAProxy's health check sends OPTIONS unless it is told otherwise.
std::optional<Response> RefuseMethod(http::verb method, std::string_view path) {
  const bool is_check = path == kLivenessPath || path == kReadinessPath;
  if (method == http::verb::get || method == http::verb::head) return std::nullopt;
  if (is_check && method == http::verb::options) return std::nullopt;
  Response refusal{HttpStatus::kMethodNotAllowed, "Only GET and HEAD are allowed.\n"};
  if (is_check) {
    refusal.body = "Only GET, HEAD and OPTIONS are allowed.\n";
    refusal.allowed_methods = "GET, HEAD, OPTIONS";
  }
  return refusal;
}

std::optional<std::string> DecodeBase64(std::string_view text) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  while (text.ends_with('=')) text.remove_suffix(1);
  std::string decoded;
  uint32_t bits = 0;
  int bit_count = 0;
  for (const char c : text) {
    const size_t digit = kDigits.find(c);
    if (digit == std::string_view::npos) return std::nullopt;
    bits = bits << 6 | static_cast<uint32_t>(digit);
    bit_count += 6;
    if (bit_count < 8) continue;
    bit_count -= 8;
    decoded += static_cast<char>(bits >> bit_count);
  }
  return decoded;
}

}  // namespace

std::variant<IncompleteRequest, Request, Response> ParseRequest(std::string_view input) {
  input = input.substr(0, kMostRequestBytes);
  http::request_parser<http::empty_body> parser;
  parser.header_limit(2 * kMostRequestBytes);  // The input has been cut to our own limit.
  boost::beast::error_code error;
  const size_t size_bytes = parser.put({input.data(), input.size()}, error);
  if (error == http::error::need_more) {
    if (input.size() < kMostRequestBytes) return IncompleteRequest{};
    return Response{HttpStatus::kHeaderTooLarge, "The request's header is larger than 16 KB.\n"};
  }
  if (error && error != http::error::body_limit)
    return Response{HttpStatus::kBadRequest, "This is not a valid HTTP request.\n"};
  const auto& message = parser.get();
  Request request{.path = {},
                  .host = Copy(message[http::field::host]),
                  .authorization = Copy(message[http::field::authorization]),
                  .is_head = message.method() == http::verb::head,
                  .keep_alive = message.version() >= 11 && !error && parser.keep_alive(),
                  .size_bytes = size_bytes};
  const bool has_path = SplitTarget(Copy(message.target()), request);
  if (std::optional<Response> refusal = RefuseMethod(message.method(), request.path))
    return *std::move(refusal);
  if (error || !parser.is_done() || message.count(http::field::transfer_encoding) > 0)
    return Response{HttpStatus::kContentTooLarge, "A request must not have a body.\n"};
  if (message.count(http::field::host) > 1 || message.count(http::field::authorization) > 1 ||
      !has_path)
    return Response{HttpStatus::kBadRequest, "This is not a valid HTTP request.\n"};
  return request;
}

std::string SerializeResponse(const Response& response, bool is_head, bool keep_alive) {
  http::fields fields;
  fields.set(http::field::content_type, std::string(response.content_type));
  fields.set(http::field::content_length, std::to_string(response.body.size()));
  fields.set(http::field::cache_control, "no-store");
  fields.set("Content-Security-Policy", kContentSecurityPolicy);
  fields.set("X-Content-Type-Options", "nosniff");
  if (!keep_alive) fields.set(http::field::connection, "close");
  if (response.status == HttpStatus::kMethodNotAllowed)
    fields.set(http::field::allow, std::string(response.allowed_methods));
  if (response.status == HttpStatus::kUnauthorized)
    fields.set(http::field::www_authenticate, R"(Basic realm="Holdfast", charset="UTF-8")");
  const http::fields::writer header(fields, 11, static_cast<unsigned>(response.status));
  std::string bytes = boost::beast::buffers_to_string(header.get());
  if (!is_head) bytes += response.body;
  return bytes;
}

std::optional<Credentials> ParseBasicCredentials(std::string_view authorization) {
  const size_t space = authorization.find(' ');
  const size_t token = authorization.find_first_not_of(' ', space);
  if (token == std::string_view::npos ||
      !boost::beast::iequals({authorization.data(), space}, "Basic"))
    return std::nullopt;
  const std::optional<std::string> decoded = DecodeBase64(authorization.substr(token));
  if (!decoded || !decoded->contains(':')) return std::nullopt;
  const size_t colon = decoded->find(':');
  return Credentials{decoded->substr(0, colon), decoded->substr(colon + 1)};
}

}  // namespace holdfast::monitor
