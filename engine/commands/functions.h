// The interface through which FUNCTION and related commands reach the store's function libraries.
// The execution layer implements it. An error is the text that the client receives.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::script {
struct Library;
}

namespace holdfast::commands {

using FunctionLibraries = std::vector<std::shared_ptr<const script::Library>>;

struct FunctionCounts {
  uint64_t libraries = 0;
  uint64_t functions = 0;
  uint64_t code_bytes = 0;
};

class Functions {
 public:
  virtual ~Functions() = default;

  // Any thread.
  virtual FunctionCounts Counts() const = 0;

  // ---- by commands of Locking::kScript, and in replay
  virtual FunctionLibraries List() const = 0;
  // The lines of a library are run when it is loaded: for half a second at most if it is a
  // client's.
  enum class Patience : uint8_t { kOfClients, kEndless };
  // The library's name.
  virtual std::expected<std::string, std::string> Load(std::string_view code, bool replace,
                                                       Patience patience) = 0;
  enum class Policy : uint8_t { kAppend, kReplace, kFlush };
  // All of them, or none.
  virtual std::expected<void, std::string> Restore(std::span<const std::string> codes,
                                                   Policy policy, Patience patience) = 0;
  virtual bool Delete(std::string_view library) = 0;
  virtual void Flush() = 0;
};

}  // namespace holdfast::commands
