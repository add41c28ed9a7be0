// The part of a long reply that has not been produced yet. A handler leaves it in its session, and
// the reply is continued whenever the client has read the earlier parts.
//
// One thread uses it at a time. It has to be destroyed before the store's keyspace.
#pragma once

#include <cstdint>
#include <string_view>

#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast::commands {

class ReplyRest {
 public:
  virtual ~ReplyRest() = default;
  // Writes the next elements, and returns true if more remain. It may wait for the disk. After an
  // error the reply cannot be completed.
  virtual Result<bool> Continue(ReplySink& reply) = 0;
  // The memory of the data that has left the keyspace since the reply began, and is kept for it.
  virtual uint64_t RetainedBytes() const = 0;
};

// The sinks of a client that may get its reply in parts also implement this interface.
class StringPartSink {
 public:
  virtual void BeginString(uint64_t length) = 0;
  virtual void AppendToString(std::string_view bytes, bool is_last) = 0;

 protected:
  ~StringPartSink() = default;
};

}  // namespace holdfast::commands
