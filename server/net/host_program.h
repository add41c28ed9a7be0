// The program that embeds a store, as the connections of its listener see it.
#pragma once

namespace holdfast::server {

class HostProgram {
 public:
  virtual ~HostProgram() = default;
  // A client has sent SHUTDOWN. Returns false if the program does not accept that. Any I/O thread
  // may call this, and it does not block.
  virtual bool RequestShutdown() = 0;
};

}  // namespace holdfast::server
