// The text that the cluster's command line reads and prints. These are plain functions for any
// thread.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "server/cluster/log/members.h"

namespace holdfast::cluster {

// Reads an id of 40 hexadecimal digits, or its first 16 digits.
std::optional<NodeId> ReadNodeId(std::string_view text);
// Replaces control characters other than line feeds, so that a peer cannot steer the terminal.
std::string ForTerminal(std::string_view text);
// Prints the text in that form as whole lines, and flushes them, so that a pipe shows progress.
void PrintLines(std::string_view text);

// Says what a verb is waiting for once that takes long, and then from time to time. The waiting
// thread owns it.
class WaitNotice {
 public:
  void Note(std::string_view reason);

 private:
  std::chrono::steady_clock::time_point due_ =
      std::chrono::steady_clock::now() + std::chrono::seconds(5);
};

}  // namespace holdfast::cluster
