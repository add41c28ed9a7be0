// A file of users of any bytes, in Redis's form and as records in YAML or JSON: it loads or is
// refused with a reason, and then all users are as before. What loaded is saved, and loads back to
// the same users. Files under test: engine/acl/record_rules.cc engine/acl/selector.cc
// engine/acl/user.cc engine/acl/user_lines.cc engine/acl/user_records.cc
// engine/acl/yaml_document.cc engine/acl/json_document.cc
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/user_file.h"
#include "holdfast/check.h"
#include "tests/sim/simulated_file_system.h"

namespace {

using namespace holdfast;  // NOLINT(google-build-using-namespace)

std::string TextOf(const acl::Users& users) {
  std::string text;
  for (const auto& user : users.All()) text += user->name() + ' ' + user->Rules() + '\n';
  return text;
}

void Check(const commands::CommandTable& table, std::string_view text, const std::string& path) {
  sim::SimulatedFileSystem disk;
  disk.SetContents(path, text);
  config::Config config;
  const std::string words[] = {path};
  HF_CHECK(config.SetAtStart("aclfile", words).has_value());
  acl::Users users(table);
  const std::string before = TextOf(users);
  if (const auto loaded = acl::LoadUsers(users, config, disk, acl::LoadMode::kAll); !loaded) {
    HF_CHECK(!loaded.error().empty());
    HF_CHECK(TextOf(users) == before);
    return;
  }
  const std::string after = TextOf(users);
  if (!acl::SaveUsers(users, config, disk)) return;  // not UTF-8
  acl::Users again(table);
  HF_CHECK(acl::LoadUsers(again, config, disk, acl::LoadMode::kAll).has_value());
  HF_CHECK(TextOf(again) == after);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const holdfast::commands::CommandTable kTable;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  Check(kTable, text, "/users.acl");
  Check(kTable, text, "/users.yaml");
  Check(kTable, text, "/users.json");
  return 0;
}
