#include "server/cluster/files/empty_store_files.h"

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "holdfast/check.h"

namespace holdfast::cluster {

EmptyStoreFiles::EmptyStoreFiles(const StoreParts& parts)
    : ForwardingFiles(*parts.file_system),
      random_(*parts.random),
      manifest_path_(ManifestPath(*parts.config)),
      hidden_(ManifestDirectory(*parts.config)),
      scratch_(aof::JoinPath(hidden_, "raft.empty")) {}

Status EmptyStoreFiles::Prepare(const NodeIdentity& identity) {
  // A store removes the checkpoints that its manifest does not list.
  HF_CHECK(Redirect(hidden_) == scratch_ && Redirect(manifest_path_) != manifest_path_);
  HF_TRY_STATUS(files_.CreateDirectory(scratch_));
  aof::Manifest manifest;
  manifest.cluster = {.cluster_id = identity.cluster_id, .group_id = identity.group_id};
  for (uint8_t& byte : manifest.hash_key.emplace())
    byte = static_cast<uint8_t>(random_.NextRandom());
  return aof::WriteManifest(*this, manifest_path_, manifest);
}

Status EmptyStoreFiles::Remove() { return aof::RemoveCheckpointDirectory(files_, scratch_); }

std::string EmptyStoreFiles::Redirect(const std::string& path) const {
  const bool is_hidden =
      path.starts_with(hidden_) && (path.size() == hidden_.size() || path[hidden_.size()] == '/');
  return is_hidden ? scratch_ + path.substr(hidden_.size()) : path;
}

}  // namespace holdfast::cluster
