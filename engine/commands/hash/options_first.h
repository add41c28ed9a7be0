// Redis 8 accepts the options of HSETEX, HGETEX and the HEXPIRE family after the fields too, and
// logs them in that order. The parsers of this family expect them before the word FIELDS.
//
// An object lives on the stack of a handler or a plan. It reports no errors: arguments that do not
// have this form are left as they are.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace holdfast::commands {

class OptionsFirst {
 public:
  // While the object lives, `args` refers to a copy in which the options precede FIELDS. Options
  // can begin at `first`, and each field takes `step` arguments.
  OptionsFirst(std::span<const std::string_view>& args, size_t first, size_t step = 1);
  ~OptionsFirst() { args_ = original_; }
  OptionsFirst(const OptionsFirst&) = delete;
  OptionsFirst& operator=(const OptionsFirst&) = delete;

 private:
  std::span<const std::string_view>& args_;
  const std::span<const std::string_view> original_;
  std::vector<std::string_view> reordered_;
};

}  // namespace holdfast::commands
