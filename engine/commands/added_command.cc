#include "engine/commands/added_command.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/commands/command_names.h"
#include "engine/commands/context.h"
#include "engine/commands/scripts.h"
#include "engine/commands/spec/name_index.h"
#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast::commands {
namespace {

constexpr CommandFlag kAllowedFlags[] = {kWrite, kReadonly,    kDenyOom,     kAdmin,  kNoScript,
                                         kFast,  kSkipMonitor, kSkipSlowlog, kNoMulti};

void Call(CommandContext& ctx) {
  HF_CHECK(ctx.scripts != nullptr);
  ctx.scripts->CallAdded(ctx);
}

std::unexpected<Error> Wrong(const CommandDeclaration& declaration, std::string_view what) {
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("command '{}': {}", declaration.name, what));
}

// Printable, as it is shown in lists, rules and errors; a subcommand has one bar.
bool IsName(std::string_view name) {
  const size_t bar = name.find('|');
  const std::string_view parts[] = {name.substr(0, bar),
                                    bar == name.npos ? "-" : name.substr(bar + 1)};
  return name.size() < NameIndex::kMaxNameLength &&
         std::ranges::all_of(
             parts,
             [](auto part) {
               return !part.empty() && part[0] != '@' && std::ranges::all_of(part, [](char c) {
                 return c > ' ' && c <= '~' && c != '|';
               });
             });
}

Status ReadFlags(AddedCommand& command) {
  for (const std::string& word : command.declaration.flags) {
    const auto found = std::ranges::find_if(kAllowedFlags, [&word](CommandFlag flag) {
      return EqualIgnoringCase(word, FlagNames(flag).front());
    });
    if (found == std::end(kAllowedFlags))
      return Wrong(command.declaration, fmt::format("the flag '{}' is not supported", word));
    command.flags |= *found;
  }
  if (command.Has(kWrite) && command.Has(kReadonly))
    return Wrong(command.declaration, "the flags write and readonly cannot be combined");
  for (const std::string& word : command.declaration.categories) {
    const uint32_t category = AclByName(word);
    if (category == 0)
      return Wrong(command.declaration, fmt::format("unknown ACL category '{}'", word));
    command.acl |= category;
  }
  return {};
}

// No request has more, and nobody who reckons with it comes to the end of an int.
constexpr int kMostArguments = 1 << 20;

bool IsPlace(int number) { return number >= -kMostArguments && number <= kMostArguments; }

Status ReadKeys(AddedCommand& command) {
  for (const KeyArguments& keys : command.declaration.keys) {
    const bool has_end = keys.last <= 0 || keys.last >= keys.first;
    const bool are_places = IsPlace(keys.first) && IsPlace(keys.last) && IsPlace(keys.step);
    if (keys.first < 1 || keys.step < 1 || !has_end || !are_places)
      return Wrong(command.declaration, "its key positions are invalid");
    const bool reads = keys.only_read || !command.Has(kWrite);
    command.key_specs.push_back(
        {.flags =
             static_cast<uint16_t>(reads ? kKeyRO | kKeyAccess : kKeyRW | kKeyAccess | kKeyUpdate),
         .need = Need::kNothing,  // it reads them as it comes to them
         .begin_position = keys.first,
         .last = keys.last > 0 ? keys.last - keys.first : keys.last,
         .step = keys.step});
  }
  return {};
}

// Once the texts are where they stay.
void FillRow(AddedCommand& command) {
  const CommandDeclaration& declaration = command.declaration;
  command.name = declaration.name;
  command.arity = declaration.arity;
  command.flags |= kModuleCommand;
  // It is admitted like a delete, and each command that it runs is then judged by itself.
  if (command.Has(kWrite) && !command.Has(kDenyOom)) command.flags |= kFrees;
  command.group = Group::kModule;
  command.locking = Locking::kScript;
  command.summary = declaration.summary;
  command.since = declaration.since;
  command.complexity = declaration.complexity;
  command.keys = command.key_specs;
  command.module = command.module_name;
}

}  // namespace

Result<std::shared_ptr<AddedCommand>> MakeAddedCommand(CommandDeclaration declaration,
                                                       CommandHandler run,
                                                       std::string_view module) {
  auto command = std::make_shared<AddedCommand>();
  command->declaration = std::move(declaration);
  if (!IsName(command->declaration.name))
    return Wrong(command->declaration, "the name is not a valid command name");
  if (run == nullptr) return Wrong(command->declaration, "it has no handler");
  if (command->declaration.arity == 0 || !IsPlace(command->declaration.arity))
    return Wrong(command->declaration, "its arity is invalid");
  std::ranges::transform(command->declaration.name, command->declaration.name.begin(), LowerCase);
  command->module_name = module;
  HF_TRY_STATUS(ReadFlags(*command));
  HF_TRY_STATUS(ReadKeys(*command));
  FillRow(*command);
  command->handler = Call;
  command->log_rule = command->Has(kWrite) ? LogRule::kEffects : LogRule::kNever;
  command->run = std::move(run);
  return command;
}

std::shared_ptr<AddedCommand> MakeContainer(std::string_view name, std::string_view module) {
  auto command = std::make_shared<AddedCommand>();
  command->declaration = {.name = std::string(name), .arity = -2};
  command->module_name = module;
  FillRow(*command);
  return command;
}

}  // namespace holdfast::commands
