// A store in memory for the tests of typed commands, and a text form of every result. Results are
// compared as text, because a GoogleTest assertion for each type would be slow to compile.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <source_location>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/command.h"
#include "holdfast/db.h"
#include "holdfast/double_text.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::cmd::test {

// A test adds the text form of a struct by specializing this template.
template <typename T>
void ShowStruct(const T& value, std::string& text);

// Strings are shown as they are, a container as "[a b]", a pair as "a=b" and no value as "nil".
template <typename T>
void ShowValue(const T& value, std::string& text) {
  if constexpr (std::is_same_v<T, std::string>) {
    text += value;
  } else if constexpr (std::is_same_v<T, bool>) {
    text += value ? "true" : "false";
  } else if constexpr (std::is_integral_v<T>) {
    text += std::to_string(value);
  } else if constexpr (std::is_same_v<T, double>) {
    text += DoubleText(value).view();
  } else if constexpr (std::is_same_v<T, Reply>) {
    text += "reply:" + engine_test::Text(value);
  } else if constexpr (requires { value.has_value(); }) {
    value ? ShowValue(*value, text) : void(text += "nil");
  } else if constexpr (requires { value.second; }) {
    ShowValue(value.first, text);
    ShowValue(value.second, text += '=');
  } else if constexpr (requires { value.cursor; }) {
    ShowValue(value.cursor, text);
    ShowValue(value.items, text += ':');
  } else if constexpr (requires { value.begin(); }) {
    const char* separator = "";
    text += '[';
    for (const auto& element : value) ShowValue(element, text += std::exchange(separator, " "));
    text += ']';
  } else {
    ShowStruct(value, text);
  }
}

// Shows the fields of a struct as "(a b)".
template <typename... T>
void ShowFields(std::string& text, const T&... fields) {
  char separator = '(';
  (ShowValue(fields, text += std::exchange(separator, ' ')), ...);
  text += ')';
}

// An error is shown as its message.
template <typename T>
[[gnu::noinline]] std::string Show(const Result<T>& result) {
  if (!result) return result.error().message;
  if constexpr (std::is_void_v<T>) {
    return "done";
  } else {
    std::string text;
    ShowValue(*result, text);
    return text;
  }
}

inline std::string Joined(const Words& words) {
  std::string text;
  const char* separator = "";
  for (const std::string_view word : words.view())
    text.append(std::exchange(separator, " ")).append(word);
  return text;
}

// The parameter is the session's protocol. The clock stands still at 1,700,000,000 seconds.
class TypedFixture : public testing::TestWithParam<int> {
 protected:
  TypedFixture() {
    auto opened = Db::Open({.clock = &clock_});
    HF_CHECK(opened.has_value());
    db_ = std::move(*opened);
    session_ = db_->NewSession();
    session_->SetProtocol(GetParam());
  }

  // Runs a command that is given as words with spaces between them.
  std::string Do(std::string_view line) { return engine_test::Execute(*session_, line); }

  template <typename T>
  [[gnu::noinline]] void Expect(const Command<T>& command, std::string_view expected,
                                std::source_location at = std::source_location::current()) {
    Compare(command.words, Show(session_->Run(command)), expected, at);
  }
  // Also checks the words, for options whose effect the result does not show.
  template <typename T>
  void Expect(const Command<T>& command, std::string_view words, std::string_view expected,
              std::source_location at = std::source_location::current()) {
    Compare(command.words, Joined(command.words), words, at);
    Expect(command, expected, at);
  }

  [[gnu::noinline]] static void Compare(const Words& words, const std::string& actual,
                                        std::string_view expected, std::source_location at) {
    if (actual == expected) return;
    ADD_FAILURE_AT(at.file_name(), static_cast<int>(at.line()))
        << Joined(words) << "\n  actual:   " << actual << "\n  expected: " << expected;
  }

  engine_test::TestClock clock_;
  std::unique_ptr<Db> db_;
  std::unique_ptr<DbSession> session_;
};

}  // namespace holdfast::cmd::test
