// The specification of a custom command that a program adds at run time, and the data that it
// points to. One thread creates it, and after that only `run` changes.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/spec/command_spec.h"
#include "holdfast/added_command.h"
#include "holdfast/result.h"

namespace holdfast::commands {

struct AddedCommand : CommandSpec {
  CommandDeclaration declaration;
  std::string module_name;
  std::vector<KeySpec> key_specs;
  // By who has the turn of scripts. Empty: the command was removed, or is there for its subcommands
  // alone.
  CommandHandler run;
};

// `module` may be empty: the program's own.
Result<std::shared_ptr<AddedCommand>> MakeAddedCommand(CommandDeclaration declaration,
                                                       CommandHandler run, std::string_view module);
// Of subcommands.
std::shared_ptr<AddedCommand> MakeContainer(std::string_view name, std::string_view module);

}  // namespace holdfast::commands
