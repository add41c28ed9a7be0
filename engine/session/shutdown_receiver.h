// The second interface of a network connection, beside ClientConnection. It lets the clients of an
// embedded store send SHUTDOWN to the host program, which alone decides when the store closes.
#pragma once

#include <cstdint>

namespace holdfast::commands {

class ShutdownReceiver {
 public:
  enum class Answer : uint8_t {
    kNotEmbedded,  // The client belongs to a server, which shuts down in the usual way.
    kRefused,      // The host program does not accept SHUTDOWN.
    kPassedOn,     // The host program will be told.
  };

  virtual ~ShutdownReceiver() = default;
  // The thread of the connection calls this. It does not block.
  virtual Answer ReceiveShutdown() = 0;
};

}  // namespace holdfast::commands
