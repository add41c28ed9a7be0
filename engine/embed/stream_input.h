// The requests of a RespStream. Complete requests are parsed in the caller's memory, and only the
// bytes that are left at the end of a call are copied. The stream's thread uses it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "aof/format/request_parser.h"

namespace holdfast {

class StreamInput {
 public:
  using Outcome = aof::RequestParser::Outcome;

  // `bytes` must stay valid until EndCall, which also invalidates all requests and offsets.
  void BeginCall(std::string_view bytes);
  void EndCall();
  // Frees all input.
  void Clear();

  Outcome Next(aof::Request& request);
  // The offset of the next request. After PutBack, Next returns the request at that offset again.
  size_t offset() const { return offset_; }
  void PutBack(size_t offset);

  void SetLimits(const aof::RequestLimits& limits) { parser_.set_limits(limits); }
  const aof::RequestLimits& limits() const { return parser_.limits(); }
  const std::string& error() const { return parser_.error(); }
  // The bytes from the next request on.
  std::string_view Pending() const { return bytes_.substr(offset_); }
  // The bytes from the request at this offset on.
  std::string_view From(size_t offset) const { return bytes_.substr(offset); }
  size_t PendingBytes() const { return bytes_.size() - offset_; }
  // The pending bytes that are complete arguments of an incomplete request.
  size_t ArgumentBytes() const;

 private:
  aof::RequestParser parser_;
  std::string kept_;
  std::string_view bytes_;  // It views the caller's bytes if kept_ is empty, and else kept_.
  size_t offset_ = 0;
};

}  // namespace holdfast
