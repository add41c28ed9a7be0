#include "server/cluster/cli/cluster_help.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/support/parse_text.h"

namespace holdfast::cluster {
namespace {

struct VerbExample {
  std::string_view purpose;
  std::string_view command;
  bool is_common = false;
};

constexpr VerbExample kVerbExamples[] = {
    {"Make the certificates of three nodes.", "certificates certs a1 a2 a3", true},
    {"Prepare the first node.", "init a1.conf", true},
    {"Prepare it with the data of Redis.", "init a1.conf --import dump.rdb"},
    {"Prepare a further node.", "join 10.0.0.1:16379 a2.conf", true},
    {"Prepare a node in place of a lost one.", "replace 088f9a3d1d09159f 10.0.0.1:16379 a3.conf"},
    {"Continue with one node after the loss of a majority.", "recover --force-single a1.conf"},
    {"Show the state of the cluster.", "status a1.conf", true},
    {"Ask another node.", "status a1.conf --node 10.0.0.2:16379"},
    {"Take the node a3 out of its cluster.", "leave a3.conf"},
    {"Remove a member that is down.", "remove 088f9a3d1d09159f a1.conf"},
    {"Make another voter the leader.", "transfer a1.conf"},
    {"Raise the level after all programs have been upgraded.", "upgrade a1.conf"},
    {"Put the file's users and shared parameters in force.", "apply a1.conf"},
    {"Back up the cluster.", "backup /backups/monday a1.conf", true},
    {"Prepare the first node of the new group b.", "add-group b 10.0.0.1:16379 b1.conf"},
    {"Spread the slots, and wait until they have moved.", "rebalance --wait a1.conf"},
    {"Show what a double share for b would move.", "rebalance --weight b=2 --dry-run a1.conf"},
    {"Move all slots away from b.", "drain b --wait a1.conf"},
    {"Move 1024 slots to b.", "move 0-1023 b --wait a1.conf"},
    {"Stop a rebalance.", "cancel a1.conf"},
    {"Remove a drained group.", "remove-group b a1.conf"},
    {"Give the slots of a lost group to the others.", "remove-group b --accept-loss a1.conf"},
    {"Admit a recovered group.", "replace-group b b1.conf"},
    {"Admit an empty group that an import will fill.", "replace-group b --for-import b1.conf"},
    {"Restore a backup to an empty cluster.", "import /backups/monday a1.conf --with-settings"},
    {"Restore only the slots of b.", "import /backups/monday a1.conf --group b --replace"},
    {"Follow a running Redis.", "import redis://10.0.9.1:6379 a1.conf"},
    {"Serve the imported keys.", "import --finish a1.conf"},
};

// Returns the paragraph's heading with the entry of `verb`, or nothing if it lists only other
// verbs. An entry begins with a line that is indented by two spaces, and includes the deeper lines
// after it.
std::string SelectVerbEntry(std::string_view paragraph, std::string_view verb) {
  const std::string start = fmt::format("  {} ", verb);
  if (paragraph.contains("\n  ") && !paragraph.contains("\n" + start)) return "";
  std::string selected = "\n";
  bool is_selected = true;
  while (!paragraph.empty()) {
    const std::string_view line = TakeUntil(paragraph, "\n");
    if (line.find_first_not_of(' ') == 2) is_selected = line.starts_with(start);
    if (is_selected) selected += fmt::format("{}\n", line);
  }
  return selected;
}

}  // namespace

std::string ComposeClusterHelp(std::string_view verb, std::string_view usage) {
  const auto shows_verb = [verb](const VerbExample& example) {
    return example.command.substr(0, example.command.find(' ')) == verb;
  };
  const bool is_verb = std::ranges::any_of(kVerbExamples, shows_verb);
  std::string help = "Examples:\n";
  for (const VerbExample& example : kVerbExamples) {
    if (is_verb ? shows_verb(example) : example.is_common)
      help +=
          fmt::format("  # {}\n  $ holdfast-server cluster {}\n", example.purpose, example.command);
  }
  if (!is_verb) return fmt::format("{}\n{}", help, usage);
  while (!usage.empty()) help += SelectVerbEntry(TakeUntil(usage, "\n\n"), verb);
  return help;
}

}  // namespace holdfast::cluster
