#include "server/cluster/files/node_files.h"

#include <fmt/core.h>

#include <algorithm>

#include "aof/format/crc32c.h"
#include "engine/support/parse_text.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"

namespace holdfast::cluster {
namespace {

constexpr uint32_t kNodeFileVersion = 1;  // It is stored on disk, and is never renumbered.
constexpr uint64_t kMostNodeFileBytes = uint64_t{1} << 20;

std::string NodeFileChecksumLine(std::string_view text) {
  return fmt::format("checksum {:08x}\n", aof::Crc32c(0, text));
}

// Takes the words of raft.node in order. Each method returns false if the next word does not fit.
class NodeFileWords {
 public:
  explicit NodeFileWords(std::string_view text) : rest_(text) {}

  bool empty() const { return rest_.empty(); }

  std::string_view Next() {
    const std::string_view word = rest_.substr(0, rest_.find_first_of(" \n"));
    rest_.remove_prefix(std::min(word.size() + 1, rest_.size()));
    return word;
  }

  template <typename T>
  bool Number(T& number, int base) {
    return ParseNumberInto(Next(), number, base);
  }

  template <typename T>
  bool Field(std::string_view name, T& number) {
    return Next() == name && Number(number, 16);
  }

  bool Seed(NodeAddress& seed) {
    if (Next() != "seed") return false;
    seed.host = Next();
    return IsValidHost(seed.host) && Number(seed.port, 10) && Number(seed.peer_port, 10);
  }

 private:
  std::string_view rest_;
};

}  // namespace

std::string FormatNodeFile(const NodeFile& node) {
  const NodeIdentity& identity = node.identity;
  std::string text = fmt::format(
      "holdfast-node {}\ncluster {:016x}\ngroup {:08x}\nid {:016x}\nreplaces {:016x}\n"
      "recovered-from {:016x}\n",
      kNodeFileVersion, identity.cluster_id, identity.group_id, identity.id, identity.replaces,
      node.recovered_from);
  for (const NodeAddress& seed : identity.seeds)
    text += fmt::format("seed {} {} {}\n", seed.host, seed.port, seed.peer_port);
  return text + NodeFileChecksumLine(text);
}

Result<NodeFile> ParseNodeFile(std::string_view text, const std::string& path) {
  const auto damaged = [&path](std::string_view reason) {
    return MakeError(ErrorCode::kCorruption, fmt::format("{} is damaged: {}", path, reason));
  };
  // The checksum comes first, so that a damaged version number is not taken for a newer one.
  const size_t line_bytes = std::min(text.size(), NodeFileChecksumLine("").size());
  const std::string_view body = text.substr(0, text.size() - line_bytes);
  if (text.substr(body.size()) != NodeFileChecksumLine(body))
    return damaged("its checksum does not match");
  NodeFileWords words(body);
  uint32_t version = 0;
  if (words.Next() != "holdfast-node" || !words.Number(version, 10))
    return damaged("its first line is not valid");
  if (version > kNodeFileVersion) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("{} has format version {}; this program reads version {}", path,
                                 version, kNodeFileVersion));
  }
  NodeFile node;
  NodeIdentity& identity = node.identity;
  bool valid = words.Field("cluster", identity.cluster_id) &&
               words.Field("group", identity.group_id) && words.Field("id", identity.id) &&
               words.Field("replaces", identity.replaces) &&
               words.Field("recovered-from", node.recovered_from);
  while (valid && !words.empty()) valid = words.Seed(identity.seeds.emplace_back());
  if (!valid || identity.cluster_id == 0 || identity.id == 0 || FormatNodeFile(node) != text)
    return damaged("a line is not valid");
  return node;
}

Result<NodeFile> ReadNodeFile(FileSystem& files, const std::string& path) {
  return ParseNodeFile(HF_TRY(ReadWholeFile(files, path, kMostNodeFileBytes)), path);
}

Status WriteNodeFile(FileSystem& files, const config::Config& config, const NodeFile& node) {
  const std::string path = NodeFilePath(config);
  const std::string text = FormatNodeFile(node);
  // A file that cannot be read back must never replace one that can.
  HF_CHECK(text.size() <= kMostNodeFileBytes && ParseNodeFile(text, path).has_value());
  return ReplaceFile(
      files, {.directory = RaftDirectory(config), .temporary = path + ".tmp", .target = path},
      text);
}

std::string RaftDirectory(const config::Config& config) {
  return RaftDirectoryBeside(ManifestPath(config));
}

std::string RaftDirectoryBeside(const std::string& manifest_path) {
  return aof::JoinPath(aof::DirectoryOf(manifest_path), "raft");
}

std::string NodeFileBeside(const std::string& manifest_path) {
  return aof::JoinPath(RaftDirectoryBeside(manifest_path), "raft.node");
}

std::string IncomingDirectory(const config::Config& config) {
  return aof::JoinPath(ManifestDirectory(config), "raft.incoming");
}

std::string DamagedDirectory(const config::Config& config) {
  return aof::JoinPath(config.Text("dir"), "damaged");
}

std::string NodeFilePath(const config::Config& config) {
  return NodeFileBeside(ManifestPath(config));
}

std::string ManifestDirectory(const config::Config& config) {
  return aof::JoinPath(config.Text("dir"), config.Text("appenddirname"));
}

std::string ManifestPath(const config::Config& config) {
  return aof::JoinPath(ManifestDirectory(config),
                       aof::ManifestFileName(config.Text("appendfilename")));
}

Result<std::optional<ListedCheckpoint>> ReadNewestCheckpoint(FileSystem& files,
                                                             const config::Config& config,
                                                             const aof::Manifest& manifest) {
  if (manifest.checkpoints.empty()) return std::nullopt;
  const aof::CheckpointEntry& entry = manifest.checkpoints.back();
  ListedCheckpoint newest;
  newest.path = aof::JoinPath(ManifestDirectory(config), entry.name);
  newest.metadata_bytes = HF_TRY(
      ReadWholeFile(files, aof::JoinPath(newest.path, aof::kCheckpointFile), kMostMetadataBytes));
  newest.metadata = HF_TRY(snapshot::ParseCheckpoint(newest.metadata_bytes, newest.path));
  if (newest.metadata.id != entry.id || newest.metadata.hash_key != manifest.hash_key) {
    return MakeError(
        ErrorCode::kCorruption,
        fmt::format("checkpoint {} is not the one that the manifest lists", newest.path));
  }
  return newest;
}

Result<std::string> ReadWholeFile(FileSystem& files, const std::string& path, uint64_t most_bytes) {
  const auto file = HF_TRY(files.Open(path, {}));
  const uint64_t size = HF_TRY(file->Size());
  if (size > most_bytes)
    return MakeError(ErrorCode::kCorruption, fmt::format("{} is damaged: it is too long", path));
  std::string bytes(size, '\0');
  bytes.resize(HF_TRY(file->ReadAt(0, bytes)));
  return bytes;
}

}  // namespace holdfast::cluster
