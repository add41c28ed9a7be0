// The connections of a listener use this interface to call the program that embeds the store.
#pragma once

#include <string_view>

namespace holdfast::commands {
struct CommandEntry;
}

namespace holdfast::server {

class HostProgram {
 public:
  virtual ~HostProgram() = default;
  // A client has sent SHUTDOWN. Returns false if the program does not accept that. Any I/O thread
  // may call this, and it does not block.
  virtual bool RequestShutdown() = 0;
  // If the store is shared with other processes, this is the path of the socket for them.
  virtual std::string_view SharedSocket() const { return {}; }
  // If the store is shared, this is called after each command, before its reply is sent.
  virtual void AfterCommand(const commands::CommandEntry& /*entry*/) {}
};

}  // namespace holdfast::server
