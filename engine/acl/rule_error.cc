#include "engine/acl/rule_error.h"

#include <iterator>

#include "engine/acl/words.h"
#include "engine/config/plain_text.h"
#include "holdfast/check.h"

namespace holdfast::acl {
namespace {

constexpr std::string_view kKeysAfterAll =
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have "
    "any effect. Try 'resetkeys' to start with an empty list of patterns";
constexpr std::string_view kChannelsAfterAll =
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not "
    "have any effect. Try 'resetchannels' to start with an empty list of channels";
constexpr std::string_view kWrongHash =
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
    "characters";
// In the order of the enum.
constexpr std::string_view kTexts[] = {
    "",
    "Unknown command or category name in ACL",
    "Syntax error",
    kKeysAfterAll,
    kChannelsAfterAll,
    "The password you are trying to remove from the user does not exist",
    kWrongHash,
    "Allowing first-arg of a subcommand is not supported",
};
static_assert(std::size(kTexts) == static_cast<size_t>(RuleError::kFirstArgumentOfSubcommand) + 1);

std::string LikelyMistake(std::string_view rule, RuleError error) {
  if (error == RuleError::kSyntax && LimitsDatabases(rule))
    return "limits on a user's databases are not supported";
  if (rule == "#" || rule.starts_with("//") || rule.starts_with(';'))
    return "a comment must be on a line of its own that begins with #";
  if (error == RuleError::kBadHash && rule.starts_with('#'))
    return "a word that begins with # is read as a hash, not as a comment";
  if (rule.contains('\t')) return "separate rules with spaces, not with tabs";
  if (const std::string_view slip = config::SlipInLine(rule); !slip.empty())
    return "the rule contains " + std::string(slip);
  if (error != RuleError::kSyntax) return {};
  if (rule.find_first_of("~%&+-(") != 0)
    return "a key pattern begins with ~, a channel with &, a command with + or -, and a password "
           "with >";
  return !rule.starts_with('(') && rule.contains(' ') ? "a rule cannot contain spaces" : "";
}

}  // namespace

std::string_view TextOf(RuleError error) {
  HF_CHECK(error != RuleError::kNone);
  return kTexts[static_cast<size_t>(error)];
}

std::string ExplainRule(std::string_view rule, RuleError error) {
  const std::string mistake = LikelyMistake(rule, error);
  return std::string(TextOf(error)) + (mistake.empty() ? "" : "; ") + mistake;
}

std::string ShownRule(std::string_view rule) {
  if (rule.size() > 1 && rule.find_first_of("><#!") == 0) return "(redacted)";
  // A wrong separator, such as a tab, joins a password to the rule before it.
  const size_t secret = rule.find_first_of("><#!", 1);
  if (secret == std::string_view::npos) return std::string(rule);
  return std::string(rule.substr(0, secret + 1)) + "(redacted)";
}

}  // namespace holdfast::acl
