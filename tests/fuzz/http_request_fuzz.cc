// A request to the monitoring port, and the credentials in it. An accepted request must not depend
// on the bytes that follow it.
// Files under test: server/monitor/http_message.cc
#include <cstdint>
#include <string_view>
#include <variant>

#include "holdfast/check.h"
#include "server/monitor/http_message.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace monitor = holdfast::monitor;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto parsed = monitor::ParseRequest(input);
  if (const auto* refusal = std::get_if<monitor::Response>(&parsed)) {
    HF_CHECK(monitor::SerializeResponse(*refusal, false, false).starts_with("HTTP/1.1 4"));
  } else if (const auto* request = std::get_if<monitor::Request>(&parsed)) {
    HF_CHECK(request->path.starts_with('/') && request->size_bytes <= size);
    const auto alone = monitor::ParseRequest(input.substr(0, request->size_bytes));
    HF_CHECK(std::get<monitor::Request>(alone).path == request->path);
    const auto credentials = monitor::ParseBasicCredentials(request->authorization);
    HF_CHECK(!credentials || !credentials->user.contains(':'));
  } else {
    HF_CHECK(size < monitor::kMostRequestBytes);
  }
  return 0;
}
