// The requests and responses of the monitoring port, and their form on the wire. Nothing here
// touches a socket. Any thread may call the functions, and a bad request is a result, not an error.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace holdfast::monitor {

// The limit for the request line and the header fields together.
inline constexpr size_t kMostRequestBytes = 16 << 10;

inline constexpr std::string_view kLivenessPath = "/healthz";
inline constexpr std::string_view kReadinessPath = "/readyz";

enum class HttpStatus {
  kOk = 200,
  kBadRequest = 400,
  kUnauthorized = 401,
  kForbidden = 403,
  kNotFound = 404,
  kMethodNotAllowed = 405,
  kRequestTimeout = 408,
  kContentTooLarge = 413,
  kHeaderTooLarge = 431,
  kUnavailable = 503,
};

struct Request {
  std::string path;  // It does not include the query string.
  std::string host;
  std::string authorization;
  bool is_head = false;
  bool keep_alive = false;
  size_t size_bytes = 0;  // The request took this much of the input.
};

struct Response {
  HttpStatus status = HttpStatus::kOk;
  std::string body;
  std::string_view content_type = "text/plain; charset=utf-8";
  std::string_view allowed_methods = "GET, HEAD";  // Only the status 405 shows them.
};

struct IncompleteRequest {};

// Parses the request at the beginning of `input`. It accepts GET and HEAD, and OPTIONS for a health
// check, all without a body. For anything else it returns the refusal, after which the connection
// must be closed.
std::variant<IncompleteRequest, Request, Response> ParseRequest(std::string_view input);

// Returns the bytes to send. The response to a HEAD request has no body.
std::string SerializeResponse(const Response& response, bool is_head, bool keep_alive);

struct Credentials {
  std::string user;
  std::string password;
};

// Returns nothing unless `authorization` is a valid value of the Basic scheme.
std::optional<Credentials> ParseBasicCredentials(std::string_view authorization);

}  // namespace holdfast::monitor
