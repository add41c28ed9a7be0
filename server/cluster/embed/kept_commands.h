// The commands that the program has added to its node, which every new store gets too. The node's
// Db owns it. Any thread may call the methods, while the given store cannot be replaced.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/added_command.h"
#include "holdfast/result.h"

namespace holdfast {
class Store;
}

namespace holdfast::cluster {

class KeptCommands {
 public:
  Status Add(Store& store, CommandDeclaration declaration, CommandHandler handler)
      HF_EXCLUDES(mutex_);
  Status Remove(Store& store, std::string_view name) HF_EXCLUDES(mutex_);
  Status AddAllTo(Store& store) HF_EXCLUDES(mutex_);

 private:
  struct Command {
    CommandDeclaration declaration;
    CommandHandler handler;
  };

  static Status AddTo(Store& store, const std::shared_ptr<Command>& command);

  Mutex mutex_;
  std::vector<std::shared_ptr<Command>> commands_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::cluster
