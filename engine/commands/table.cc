// Joins the families into the one table.
#include "engine/commands/spec/command_table.h"
#include "engine/commands/spec/families.h"

namespace holdfast::commands {

CommandTable::CommandTable() {
  const std::span<const CommandSpec> families[] = {
      StringCommands(), BitmapCommands(),      HyperLogLogCommands(), HashCommands(),
      ListCommands(),   SetCommands(),         SortedSetCommands(),   GeoCommands(),
      StreamCommands(), GenericCommands(),     SortCommands(),        ConnectionCommands(),
      ServerCommands(), ReplicationCommands(), TransactionCommands(), PubSubCommands(),
      AclCommands(),    ScriptingCommands(),   ModuleCommands(),      ClusterCommands(),
      JsonCommands(),   BloomCommands(),
  };
  for (const auto& family : families) {
    for (const CommandSpec& spec : family) top_level_.push_back(Add(spec, nullptr));
  }
  BuildIndex();
}

}  // namespace holdfast::commands
