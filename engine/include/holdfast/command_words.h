// The name and arguments of a typed command. Words copies what it is given, so a command never
// refers to a string that has been destroyed. Short commands are stored without an allocation.
// These are plain values without locks. The only failure is std::bad_alloc, as with std::string.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace holdfast::cmd {

// Marks bytes that a command refers to instead of copying them, which is faster for long values:
// Set("key", Borrowed(value)). The bytes must stay valid for as long as the command is used.
struct Borrowed {
  explicit Borrowed(std::string_view borrowed) : bytes(borrowed) {}
  std::string_view bytes;
};

// A parameter that accepts any bytes: whatever converts to std::string_view, or Borrowed. Like a
// std::string_view, it owns nothing.
class Text {
 public:
  template <typename T>
    requires std::is_convertible_v<const T&, std::string_view>
  Text(const T& bytes) : bytes_(bytes) {}                         // NOLINT(*-explicit-constructor)
  Text(Borrowed value) : bytes_(value.bytes), borrowed_(true) {}  // NOLINT(*-explicit-constructor)

  std::string_view bytes() const { return bytes_; }
  bool borrowed() const { return borrowed_; }

 private:
  std::string_view bytes_;
  bool borrowed_ = false;
};

// A sequence of words: Words("INCRBY", key, 5), or Words("INCRBY").Add(key).Add(5).
class Words {
 public:
  // A command is stored inside the object if it has at most this many words and bytes.
  static constexpr size_t kInlineWords = 10;
  static constexpr size_t kInlineBytes = 256;

  Words() {}  // NOLINT(modernize-use-equals-default): the buffers must not be filled with zeros.
  template <typename... T>
  explicit Words(Text name, const T&... arguments) {
    AddText(name);
    (Add(arguments), ...);
  }
  Words(const Words& other) { other.AppendTo(*this); }
  Words(Words&& other) noexcept { Take(other); }
  Words& operator=(const Words& other) { return *this = Words(other); }
  Words& operator=(Words&& other) noexcept {
    if (this != &other) Take(other);
    return *this;
  }
  ~Words() = default;

  // Appends the words of a value:
  // - bytes, a number or a duration's count as one word. Numbers do not depend on the locale;
  // - the words of an optional's value, of both halves of a pair, or of each element of a range;
  // - an enum's keyword, which a function Keyword(value) returns. An empty keyword is left out;
  // - whatever the member function `void AppendTo(Words&) const` of any other type adds.
  template <typename T>
  Words& Add(const T& value) &;
  template <typename T>
  Words&& Add(const T& value) && {
    return std::move(Add(value));
  }

  // The result can be passed to DbSession::Execute. It is valid until this object changes or moves.
  std::span<const std::string_view> view() const {
    return {count_ <= kInlineWords ? inline_words_.at : heap_words_.data(), count_};
  }

  // Appends these words to another object. Borrowed words stay borrowed.
  void AppendTo(Words& words) const {
    for (size_t i = 0, count = count_; i < count; ++i) {
      const std::string_view word = view()[i];
      words.AddText(Owns(word) ? Text(word) : Text(Borrowed(word)));
    }
  }

 private:
  // The union keeps the array from being initialized.
  union InlineWords {
    InlineWords() {}  // NOLINT(modernize-use-equals-default): a defaulted one would be deleted.
    std::string_view at[kInlineWords];
  };

  void AddText(Text text) {
    const std::string_view bytes = text.bytes();
    if (bytes.empty()) return Push("");
    if (text.borrowed()) return Push(bytes);
    if (bytes.size() > capacity_ - used_) [[unlikely]]
      return GrowAndAdd(bytes);
    CopyAndPush(bytes);
  }
  void CopyAndPush(std::string_view bytes) {
    char* copy = bytes_ + used_;
    std::memcpy(copy, bytes.data(), bytes.size());
    used_ += bytes.size();
    Push({copy, bytes.size()});
  }
  template <typename T>
  void AddNumber(T number) {
    char digits[32];  // The longest double takes 24 characters.
    const char* end = std::to_chars(digits, digits + sizeof(digits), number).ptr;
    AddText(std::string_view(digits, end));
  }
  void Push(std::string_view word) {
    if (count_ >= kInlineWords) [[unlikely]]
      return PushOnHeap(word);
    inline_words_.at[count_++] = word;
  }
  [[gnu::noinline]] void PushOnHeap(std::string_view word) {
    if (count_ == kInlineWords) heap_words_.assign(inline_words_.at, inline_words_.at + count_);
    heap_words_.push_back(word);
    ++count_;
  }
  [[gnu::noinline]] void GrowAndAdd(std::string_view bytes) {
    // The spare room keeps the options that follow a long value from causing another copy.
    const size_t capacity = std::max(2 * capacity_, used_ + bytes.size() + kInlineBytes);
    auto buffer = std::make_unique_for_overwrite<char[]>(capacity);
    MoveBytesTo(buffer.get());
    capacity_ = capacity;
    heap_bytes_.swap(buffer);  // `bytes` may lie in the old buffer, so that is freed last.
    CopyAndPush(bytes);
  }
  bool Owns(std::string_view word) const {
    return reinterpret_cast<uintptr_t>(word.data()) - reinterpret_cast<uintptr_t>(bytes_) < used_;
  }
  // Copies the owned bytes to another buffer and makes the words refer to it.
  void MoveBytesTo(char* buffer) {
    std::memcpy(buffer, bytes_, used_);
    std::string_view* words = count_ <= kInlineWords ? inline_words_.at : heap_words_.data();
    for (std::string_view& word : std::span(words, count_)) {
      if (Owns(word)) word = {buffer + (word.data() - bytes_), word.size()};
    }
    bytes_ = buffer;
  }
  // Leaves `other` empty.
  void Take(Words& other) noexcept {
    count_ = std::exchange(other.count_, 0);
    used_ = std::exchange(other.used_, 0);
    capacity_ = std::exchange(other.capacity_, kInlineBytes);
    bytes_ = std::exchange(other.bytes_, other.inline_bytes_);
    heap_bytes_ = std::move(other.heap_bytes_);
    heap_words_ = std::move(other.heap_words_);
    if (count_ <= kInlineWords) std::copy_n(other.inline_words_.at, count_, inline_words_.at);
    if (heap_bytes_ == nullptr) MoveBytesTo(inline_bytes_);
  }

  InlineWords inline_words_;
  char inline_bytes_[kInlineBytes];
  char* bytes_ = inline_bytes_;  // It points to inline_bytes_ or to heap_bytes_.
  size_t used_ = 0;
  size_t capacity_ = kInlineBytes;
  size_t count_ = 0;
  std::unique_ptr<char[]> heap_bytes_;
  std::vector<std::string_view> heap_words_;  // It holds all words once they do not fit inline.
};

template <typename T>
Words& Words::Add(const T& value) & {
  static_assert(!std::is_same_v<T, char>, "Pass a string or a number instead of a char.");
  if constexpr (std::is_convertible_v<const T&, Text>) {
    AddText(value);
  } else if constexpr (std::is_floating_point_v<T>) {
    AddNumber(static_cast<double>(value));
  } else if constexpr (std::is_integral_v<T>) {
    AddNumber(+value);  // The plus sign promotes a bool to an int.
  } else if constexpr (std::is_enum_v<T>) {
    if (const std::string_view keyword = Keyword(value); !keyword.empty()) AddText(keyword);
  } else if constexpr (requires { value.AppendTo(*this); }) {
    value.AppendTo(*this);
  } else if constexpr (requires { typename T::period; }) {
    AddNumber(value.count());
  } else if constexpr (requires { value.has_value(); }) {
    if (value.has_value()) Add(*value);
  } else if constexpr (requires { value.second; }) {
    Add(value.first).Add(value.second);
  } else {
    for (const auto& element : value) Add(element);
  }
  return *this;
}

}  // namespace holdfast::cmd
