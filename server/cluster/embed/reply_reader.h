// Turns the RESP2 or RESP3 bytes that a node sends into Reply values. The bytes may be cut
// anywhere. One thread uses it at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

class ReplyReader {
 public:
  void Append(std::string_view bytes);
  // Returns nothing until a reply is complete. After an error the reader is of no further use.
  Result<std::optional<Reply>> Next();

 private:
  struct Item {
    Reply reply;
    size_t missing = 0;  // The number of elements that are still to come.
  };

  Result<std::optional<Item>> NextItem();
  Result<std::optional<Item>> ReadString(char kind, size_t start, size_t length);

  std::string bytes_;
  size_t offset_ = 0;
  std::vector<Item> open_;  // The incomplete aggregates, with the innermost one last.
};

}  // namespace holdfast::cluster
