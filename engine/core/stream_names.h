// The names that `rename-command` gives to the commands of a replication stream. The log has the
// original names, but a Redis replica knows a command only by its configured name.
//
// The ChangeFeed owns the table, and calls it under its mutex.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

class StreamNames {
 public:
  void Add(std::string_view original, std::string_view configured);
  bool empty() const { return names_.empty(); }
  // Returns an empty name unless the command has been renamed.
  std::string_view Configured(std::string_view original) const;

  // Scans valid RESP commands, and returns whether any of them has been renamed. The bytes may be
  // one of several parts, which are cut only between commands or within the value of an argument.
  bool Scan(std::string_view bytes, bool renames);
  // The bytes of the last scan, with the configured names if it had `renames`.
  std::span<const std::string_view> pieces() const { return pieces_; }

 private:
  struct Name {
    std::string original;
    std::string configured;
    std::string header;  // It precedes the configured name in RESP.
  };

  const Name* Find(std::string_view original) const;

  std::vector<Name> names_;
  std::vector<std::string_view> pieces_;
  uint64_t rest_of_argument_ = 0;  // The next part begins with so many bytes of an argument.
};

}  // namespace holdfast
