// Finds the arguments that are passwords or other secrets. SLOWLOG, MONITOR and error texts show
// "(redacted)" in their place. Any thread may call these pure functions.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace holdfast::commands {

struct CommandSpec;

// CommandSpec::secrets of the commands that have some.
void SecretsOfAclSetUser(std::span<const std::string_view> args, std::vector<size_t>& hidden);
void SecretsOfAclLoad(std::span<const std::string_view> args, std::vector<size_t>& hidden);
void SecretsOfSettingsRecord(std::span<const std::string_view> args, std::vector<size_t>& hidden);
void SecretsOfAuth(std::span<const std::string_view> args, std::vector<size_t>& hidden);
void SecretsOfHello(std::span<const std::string_view> args, std::vector<size_t>& hidden);
void SecretsOfMigrate(std::span<const std::string_view> args, std::vector<size_t>& hidden);
void SecretsOfConfigSet(std::span<const std::string_view> args, std::vector<size_t>& hidden);

// A command's arguments as others may see them. They are `args` itself, or made in `shown`.
std::span<const std::string_view> Redacted(const CommandSpec& spec,
                                           std::span<const std::string_view> args,
                                           std::vector<std::string_view>& shown);

// The same for a command that is unknown, perhaps by rename-command: of those of Redis that take
// passwords it knows where they stand, so that an error text which repeats the arguments does not
// end in a client's log with them.
std::span<const std::string_view> RedactedUnknown(std::span<const std::string_view> args,
                                                  std::vector<std::string_view>& shown);

}  // namespace holdfast::commands
