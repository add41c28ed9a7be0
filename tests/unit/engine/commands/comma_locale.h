// Sets a locale with a decimal comma, as in de_DE, even if the machine has no such locale. It
// applies to the whole process while the object lives.
#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <clocale>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>

namespace holdfast {

class CommaLocale {
 public:
  CommaLocale() : folder_(testing::TempDir() + "comma." + std::to_string(getpid())) {
    // glibc's compiled LC_NUMERIC: its mark, six offsets, then decimal point, thousands separator,
    // grouping, both again as wide characters, and the character set.
    constexpr std::string_view kNumeric(
        "\x14\x11\x03\x20\x06\0\0\0\x20\0\0\0\x22\0\0\0\x23\0\0\0\x24\0\0\0\x28\0\0\0\x2c\0\0\0"
        ",\0\0\0,\0\0\0\0\0\0\0UTF-8\0",
        50);
    std::filesystem::create_directories(folder_ + "/comma");
    std::ofstream(folder_ + "/comma/LC_NUMERIC", std::ios::binary) << kNumeric;
    setenv("LOCPATH", folder_.c_str(), 1);
    chosen_ = std::setlocale(LC_NUMERIC, "comma") != nullptr;
    unsetenv("LOCPATH");
  }
  ~CommaLocale() {
    std::setlocale(LC_NUMERIC, "C");
    std::filesystem::remove_all(folder_);
  }
  CommaLocale(const CommaLocale&) = delete;
  CommaLocale& operator=(const CommaLocale&) = delete;

  // False: this C library has another format.
  bool chosen() const { return chosen_ && std::localeconv()->decimal_point[0] == ','; }

 private:
  const std::string folder_;
  bool chosen_ = false;
};

}  // namespace holdfast
