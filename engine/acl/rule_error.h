// The reasons why an ACL rule is rejected. Any thread may use these plain values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::acl {

enum class RuleError : uint8_t {
  kNone,
  kUnknownCommand,  // or category: in a file, those of a later version may be meant
  kSyntax,
  kKeysAfterAll,
  kChannelsAfterAll,
  kNoSuchPassword,
  kBadHash,
  kFirstArgumentOfSubcommand,
};

// In Redis's words; not of kNone.
std::string_view TextOf(RuleError error);

// For errors in files: Redis's words, followed by the likely mistake if one is known.
std::string ExplainRule(std::string_view rule, RuleError error);

// The rule without passwords and hashes, because the errors of a start end up in the system log.
std::string ShownRule(std::string_view rule);

}  // namespace holdfast::acl
