// A command with its arguments, as a permission check sees it, and the result of that check. One
// thread uses a Request for one check. Its keys are found on first use, and only once for all
// selectors of a user.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/commands/spec/command_table.h"

namespace holdfast::acl {

// In the order in which a refusal by one selector outweighs that of another.
enum class Denied : uint8_t { kNothing, kCommand, kKey, kAuthentication, kChannel };

struct Verdict {
  Denied denied = Denied::kNothing;
  size_t argument = 0;  // the key or channel

  bool allowed() const { return denied == Denied::kNothing; }
};

class Request {
 public:
  Request(const commands::CommandEntry& entry, std::span<const std::string_view> args)
      : entry_(entry), args_(args) {}

  const commands::CommandEntry& entry() const { return entry_; }
  std::span<const std::string_view> args() const { return args_; }
  // Where arguments do not fit, those that were found before count: a command may touch them.
  std::span<const commands::KeyPosition> Keys() {
    if (!looked_) static_cast<void>(commands::CommandTable::FindKeys(entry_, args_, keys_));
    looked_ = true;
    return keys_;
  }

 private:
  const commands::CommandEntry& entry_;
  const std::span<const std::string_view> args_;
  std::vector<commands::KeyPosition> keys_;
  bool looked_ = false;
};

}  // namespace holdfast::acl
