// Converts a Reply to the result of a typed command. Answer<T> accepts the shapes of both RESP2 and
// RESP3, so a result does not depend on the session's protocol. An error reply, or a reply that
// does not fit the type, becomes an Error. The functions have no state; any thread may call them.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "holdfast/double_text.h"
#include "holdfast/number.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast::cmd {

// Specialize this template to use a type of your own as a result. The type must have a default
// constructor. Read may move from `reply`, and returns false if the reply does not fit:
//
//   template <>
//   struct holdfast::cmd::Answer<Stock> {
//     static bool Read(Reply& reply, Stock& stock) {
//       return ReadElements(reply, stock.left, stock.reserved);
//     }
//   };
template <typename T>
struct Answer;

namespace detail {

inline bool IsNull(const Reply& reply) {
  return reply.type == Reply::Type::kNull || reply.type == Reply::Type::kNullArray;
}
inline bool IsText(const Reply& reply) {
  return reply.type == Reply::Type::kBulkString || reply.type == Reply::Type::kSimpleString ||
         reply.type == Reply::Type::kVerbatim || reply.type == Reply::Type::kBigNumber;
}
inline bool IsInteger(const Reply& reply) {
  return reply.type == Reply::Type::kInteger || reply.type == Reply::Type::kBoolean;
}
inline bool IsAggregate(const Reply& reply) {
  return reply.type == Reply::Type::kArray || reply.type == Reply::Type::kMap ||
         reply.type == Reply::Type::kSet || reply.type == Reply::Type::kPush;
}

template <typename T>
bool ParseNumber(std::string_view text, T& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

}  // namespace detail

// Reads a reply as any type that has an Answer.
template <typename T>
bool ReadValue(Reply& reply, T& value) {
  return Answer<T>::Read(reply, value);
}

// Reads an array that has exactly one element for each of `values`.
template <typename... T>
bool ReadElements(Reply& reply, T&... values) {
  if (!detail::IsAggregate(reply) || reply.elements.size() != sizeof...(T)) return false;
  size_t index = 0;
  return (Answer<T>::Read(reply.elements[index++], values) && ...);
}

// Reads one value of a map. A missing name is treated as a null.
template <typename T>
bool ReadField(Reply& reply, std::string_view name, T& value) {
  if (!detail::IsAggregate(reply)) return false;
  for (size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    if (reply.elements[i].text == name) return Answer<T>::Read(reply.elements[i + 1], value);
  }
  Reply null;
  return Answer<T>::Read(null, value);
}

// The reply as it is. This is the only result that depends on the protocol.
template <>
struct Answer<Reply> {
  static bool Read(Reply& reply, Reply& value) {
    value = std::move(reply);
    return true;
  }
};

template <>
struct Answer<std::string> {
  static bool Read(Reply& reply, std::string& value) {
    if (detail::IsText(reply) || (reply.type == Reply::Type::kDouble && !reply.text.empty())) {
      value = std::move(reply.text);
      return true;
    }
    return ReadNumber(reply, value);
  }

 private:
  static bool ReadNumber(const Reply& reply, std::string& value) {
    if (detail::IsInteger(reply)) {
      value = IntegerText(reply.integer).view();
    } else if (reply.type == Reply::Type::kDouble) {
      value = DoubleText(reply.number).view();
    } else {
      return false;
    }
    return true;
  }
};

// OK and integers other than 0 are true. Null and 0 are false.
template <>
struct Answer<bool> {
  static bool Read(Reply& reply, bool& value) {
    const bool is_ok =
        reply.type == Reply::Type::kSimpleString && std::string_view(reply.text) == "OK";
    value = is_ok || (detail::IsInteger(reply) && reply.integer != 0);
    return is_ok || detail::IsInteger(reply) || detail::IsNull(reply);
  }
};

// An integer, or a string that holds one. A number outside the range of T does not fit.
template <typename T>
  requires std::is_integral_v<T>
struct Answer<T> {
  static bool Read(Reply& reply, T& value) {
    if (detail::IsInteger(reply)) {
      value = static_cast<T>(reply.integer);
      return std::in_range<T>(reply.integer);
    }
    std::string text;
    return Answer<std::string>::Read(reply, text) && detail::ParseNumber(text, value);
  }
};

template <>
struct Answer<double> {
  static bool Read(Reply& reply, double& value) {
    // A double that has a text is read from the text, because RESP2 has nothing else.
    if (reply.type == Reply::Type::kDouble && reply.text.empty()) {
      value = reply.number;
      return true;
    }
    std::string text;
    return Answer<std::string>::Read(reply, text) && detail::ParseNumber(text, value);
  }
};

template <typename T>
struct Answer<std::optional<T>> {
  static bool Read(Reply& reply, std::optional<T>& value) {
    return detail::IsNull(reply) || Answer<T>::Read(reply, value.emplace());
  }
};

template <typename... T>
struct Answer<std::tuple<T...>> {
  static bool Read(Reply& reply, std::tuple<T...>& value) {
    return std::apply([&reply](T&... values) { return ReadElements(reply, values...); }, value);
  }
};

// A type whose Answer has ReadPair can also be read from two neighbouring elements of a container.
template <typename First, typename Second>
struct Answer<std::pair<First, Second>> {
  static bool Read(Reply& reply, std::pair<First, Second>& value) {
    return ReadElements(reply, value.first, value.second);
  }
  static bool ReadPair(Reply& first, Reply& second, std::pair<First, Second>& value) {
    return Answer<First>::Read(first, value.first) && Answer<Second>::Read(second, value.second);
  }
};

namespace detail {

// Calls `add` with each element. A null has no elements. Depending on the command and the protocol,
// pairs arrive either as arrays of two elements or as alternating elements.
template <typename T, typename Add>
bool ReadEach(Reply& reply, Add add) {
  if (!IsAggregate(reply)) return IsNull(reply);
  std::vector<Reply>& elements = reply.elements;
  if constexpr (requires { &Answer<T>::ReadPair; }) {
    if (reply.type == Reply::Type::kMap || (!elements.empty() && !IsAggregate(elements[0]))) {
      for (size_t i = 0; i + 1 < elements.size(); i += 2) {
        T item{};
        if (!Answer<T>::ReadPair(elements[i], elements[i + 1], item)) return false;
        add(item);
      }
      return elements.size() % 2 == 0;
    }
  }
  for (Reply& element : elements) {
    T item{};
    if (!Answer<T>::Read(element, item)) return false;
    add(item);
  }
  return true;
}

}  // namespace detail

template <typename T>
struct Answer<std::vector<T>> {
  static bool Read(Reply& reply, std::vector<T>& values) {
    return detail::ReadEach<T>(reply, [&values](T& item) { values.push_back(std::move(item)); });
  }
};

// std::map, std::set and their unordered counterparts.
template <typename T>
  requires requires { typename T::key_type; }
struct Answer<T> {
  static bool Read(Reply& reply, T& values) {
    const auto add = [&values](auto& item) { values.emplace(std::move(item)); };
    if constexpr (requires { typename T::mapped_type; }) {
      return detail::ReadEach<std::pair<typename T::key_type, typename T::mapped_type>>(reply, add);
    } else {
      return detail::ReadEach<typename T::key_type>(reply, add);
    }
  }
};

// The result of one step of SCAN, HSCAN, SSCAN or ZSCAN.
template <typename T>
struct Page {
  uint64_t cursor = 0;  // Pass it to the next step. It is 0 after the last step.
  std::vector<T> items = {};
};

template <typename T>
struct Answer<Page<T>> {
  static bool Read(Reply& reply, Page<T>& page) {
    return ReadElements(reply, page.cursor, page.items);
  }
};

// Classifies the text of an error reply by its first word.
inline ErrorCode ErrorCodeOf(std::string_view message) {
  static constexpr std::pair<std::string_view, ErrorCode> kCodes[] = {
      {"OOM", ErrorCode::kNoSpace},
      {"MAXDISK", ErrorCode::kNoSpace},
      {"IOERR", ErrorCode::kIoError},
      {"MISCONF", ErrorCode::kIoError},
      {"LOADING", ErrorCode::kUnavailable},
      {"BUSY", ErrorCode::kUnavailable},
      {"READONLY", ErrorCode::kUnavailable},
      {"MASTERDOWN", ErrorCode::kUnavailable},
      {"NOREPLICAS", ErrorCode::kUnavailable},
      {"UNBLOCKED", ErrorCode::kUnavailable},
      {"CLOSED", ErrorCode::kUnavailable},
      {"FORKED", ErrorCode::kUnavailable},
      {"CLUSTERDOWN", ErrorCode::kUnavailable},
      {"MOVED", ErrorCode::kUnavailable},
      {"TRYAGAIN", ErrorCode::kUnavailable},
      {"NOMASTERLINK", ErrorCode::kUnavailable},
      {"DISCONNECTED", ErrorCode::kUnavailable},
      {"UNCERTAIN", ErrorCode::kUncertain},
      {"NOPERM", ErrorCode::kDenied},
      {"NOAUTH", ErrorCode::kDenied},
      {"WRONGPASS", ErrorCode::kDenied},
      {"DENIED", ErrorCode::kDenied},
      {"NOSCRIPT", ErrorCode::kNotFound},
      {"NOGROUP", ErrorCode::kNotFound},
  };
  constexpr std::string_view kAborted = "EXECABORT Transaction discarded because of: ";
  if (message.starts_with(kAborted)) message.remove_prefix(kAborted.size());
  const std::string_view first_word = message.substr(0, message.find(' '));
  // A node of a cluster may be closed after it has sent a command to the leader.
  if (first_word == "CLOSED" && message.ends_with("may or may not have run"))
    return ErrorCode::kUncertain;
  for (const auto& [word, code] : kCodes) {
    if (word == first_word) return code;
  }
  return ErrorCode::kInvalidArgument;
}

namespace detail {

// Inside MULTI, every command replies QUEUED. That must not be mistaken for a stored string.
inline bool IsQueued(const Reply& reply) {
  return reply.type == Reply::Type::kSimpleString && std::string_view(reply.text) == "QUEUED";
}

[[gnu::noinline]] inline std::unexpected<Error> DoesNotFit() {
  return MakeError(ErrorCode::kInvalidArgument,
                   "ERR The command ran, but its reply does not fit the requested type");
}

// Explains why `reply` does not give a result.
[[gnu::noinline]] inline std::unexpected<Error> FailureOf(const Reply& reply) {
  if (reply.IsError()) return MakeError(ErrorCodeOf(reply.text), reply.text);
  if (!IsQueued(reply)) return DoesNotFit();
  return MakeError(ErrorCode::kInvalidArgument,
                   "ERR The command was queued, because the session is inside MULTI");
}

}  // namespace detail

// Converts a reply to a result. Decode<void> accepts every reply that is not an error.
template <typename T>
Result<T> Decode(Reply&& reply) {
  Result<T> result;
  if (reply.IsError() || (!std::is_same_v<T, Reply> && detail::IsQueued(reply))) [[unlikely]] {
    result = detail::FailureOf(reply);
  } else if constexpr (!std::is_void_v<T>) {
    if (!Answer<T>::Read(reply, *result)) [[unlikely]]
      result = detail::DoesNotFit();
  }
  return result;
}

}  // namespace holdfast::cmd
