// Collects the bytes that a library writes for a script. A short script can describe more data than
// fits in memory, such as a table that contains itself twice, so Add raises a Lua error beyond a
// limit. Add also lets the state's owner interrupt it periodically. The object lives on the stack
// of the writing function, and a Lua error destroys it.
#pragma once

#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

struct lua_State;

namespace holdfast::script {

class Output {
 public:
  // The largest value that a command takes by default: more could not be stored.
  static constexpr size_t kMaxBytes = size_t{512} << 20;

  // `room` is memory to be used again; its contents do not matter.
  explicit Output(lua_State* lua, std::string room = {}, size_t max_bytes = kMaxBytes)
      : lua_(lua), max_bytes_(max_bytes), bytes_(std::move(room)) {
    bytes_.clear();
  }

  void Add(char byte) {
    Admit(1);
    bytes_.push_back(byte);
  }
  void Add(std::string_view bytes) {
    Admit(bytes.size());
    bytes_.append(bytes);
  }
  void AddZeros(size_t count) {
    Admit(count);
    bytes_.append(count, '\0');
  }
  // The highest byte first.
  template <std::unsigned_integral T>
  void AddBigEndian(T value) {
    char bytes[sizeof(T)];
    for (size_t i = 0; i < sizeof(T); ++i) {
      bytes[i] = static_cast<char>(value >> (8 * (sizeof(T) - 1 - i)));
    }
    Add({bytes, sizeof(T)});
  }

  size_t size() const { return bytes_.size(); }
  // Pushes the bytes as a string.
  void Push() const;
  // Gives the memory back for another Output.
  std::string TakeRoom() { return std::move(bytes_); }

 private:
  void Admit(size_t more) {
    if (more > admitted_bytes_ - bytes_.size()) AdmitMore(more);
  }
  void AdmitMore(size_t more);

  lua_State* lua_;
  size_t max_bytes_;
  size_t admitted_bytes_ = 0;  // until the next pause
  std::string bytes_;
};

}  // namespace holdfast::script
