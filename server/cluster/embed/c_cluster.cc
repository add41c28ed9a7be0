// Implements holdfast/c_cluster.h with holdfast/cluster.h.
#include "holdfast/c_cluster.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "engine/embed/c_guard.h"
#include "engine/embed/c_handles.h"
#include "engine/embed/c_open.h"
#include "holdfast/cluster.h"
#include "holdfast/result.h"

namespace holdfast {
namespace {

Status CheckClusterOptions(const hf_cluster_options* given) {
  const auto invalid = [](const char* message) {
    return MakeError(ErrorCode::kInvalidArgument, message);
  };
  if (given == nullptr) return invalid("the options are NULL");
  if (given->size < sizeof(hf_cluster_options))
    return invalid("the size in hf_cluster_options is too small");
  const auto* bytes = reinterpret_cast<const char*>(given);
  if (std::any_of(bytes + sizeof(*given), bytes + given->size, [](char byte) { return byte != 0; }))
    return invalid(
        "hf_cluster_options has a member that this version of the library does not know");
  for (const int port : {given->peer_port, given->client_port}) {
    if (port < 0 || port > UINT16_MAX) return invalid("a port must be between 0 and 65535");
  }
  for (size_t i = 0; i < given->peer_count; ++i) {
    if (given->peers == nullptr || given->peers[i] == nullptr) return invalid("a peer is NULL");
  }
  return {};
}

ClusterOptions ClusterOptionsFrom(const hf_cluster_options& given) {
  ClusterOptions options;
  if (given.address != nullptr) options.address = given.address;
  options.peer_port = static_cast<uint16_t>(given.peer_port);
  options.client_port = static_cast<uint16_t>(given.client_port);
  options.peers.assign(given.peers, given.peers + given.peer_count);
  options.found = given.found != 0;
  if (given.certificate_file != nullptr) options.certificate_file = given.certificate_file;
  if (given.key_file != nullptr) options.key_file = given.key_file;
  if (given.ca_file != nullptr) options.ca_file = given.ca_file;
  if (given.join_timeout_ms != 0)
    options.join_timeout = std::chrono::milliseconds(given.join_timeout_ms);
  if (given.store_timeout_ms != 0)
    options.store_timeout = std::chrono::milliseconds(given.store_timeout_ms);
  if (given.on_leader != nullptr)
    options.on_leader = [given](uint64_t term) { given.on_leader(given.context, term); };
  if (given.on_follower != nullptr)
    options.on_follower = [given] { given.on_follower(given.context); };
  return options;
}

COpenArguments NodeArguments(const char* directory, const char* const* settings,
                             size_t setting_pairs, const hf_cluster_options& options) {
  return {.directory = directory,
          .settings = settings,
          .setting_pairs = setting_pairs,
          .log = options.log,
          .context = options.context,
          .cluster = Cluster(ClusterOptionsFrom(options))};
}

// Returns 0 if `step` succeeds, and otherwise reports its error.
template <typename Step>
int RunClusterStep(char** error, const Step& step) {
  const auto run = [&] {
    const Status done = step();
    if (!done) SetError(error, done.error().message);
    return done ? 0 : 1;
  };
  return CatchExceptions(error, run, [] { return 1; });
}

Status CheckNotNull(const hf_db* db) {
  if (db != nullptr) return {};
  return MakeError(ErrorCode::kInvalidArgument, "the store is NULL");
}

}  // namespace
}  // namespace holdfast

extern "C" {

hf_db* hf_cluster_open(const char* directory, const char* const* settings, size_t setting_pairs,
                       const hf_cluster_options* options, char** error) {
  const auto open = [&]() -> hf_db* {
    if (const holdfast::Status valid = holdfast::CheckClusterOptions(options); !valid) {
      holdfast::SetError(error, valid.error().message);
      return nullptr;
    }
    return holdfast::OpenForC(holdfast::NodeArguments(directory, settings, setting_pairs, *options),
                              error);
  };
  return holdfast::CatchExceptions(error, open, [] { return nullptr; });
}

int hf_cluster_connect(hf_db* db, char** error) {
  if (db == nullptr) {
    holdfast::CopyError(error, "the store is NULL");
    return -1;
  }
  const auto connect = [&] {
    const holdfast::Result<int> socket = holdfast::ConnectToNode(*db->db);
    if (!socket) holdfast::SetError(error, socket.error().message);
    return socket.value_or(-1);
  };
  return holdfast::CatchExceptions(error, connect, [] { return -1; });
}

int hf_cluster_make_certificates(const char* directory, int nodes, char** error) {
  return holdfast::RunClusterStep(error, [&] {
    return holdfast::MakeClusterCertificates(directory != nullptr ? directory : "", nodes);
  });
}

int hf_cluster_upgrade(hf_db* db, int from_this_node, char** error) {
  return holdfast::RunClusterStep(error, [&]() -> holdfast::Status {
    HF_TRY_STATUS(holdfast::CheckNotNull(db));
    return holdfast::UpgradeCluster(*db->db, from_this_node != 0);
  });
}

int hf_cluster_apply(hf_db* db, char** error) {
  return holdfast::RunClusterStep(error, [&]() -> holdfast::Status {
    HF_TRY_STATUS(holdfast::CheckNotNull(db));
    return holdfast::ApplyClusterSettings(*db->db);
  });
}

int hf_cluster_recover(const char* directory, const char* const* settings, size_t setting_pairs,
                       const hf_cluster_options* options, char** error) {
  return holdfast::RunClusterStep(error, [&]() -> holdfast::Status {
    HF_TRY_STATUS(holdfast::CheckClusterOptions(options));
    std::unique_ptr<holdfast::Logger> logger;
    return holdfast::RecoverCluster(HF_TRY(holdfast::OptionsForC(
        holdfast::NodeArguments(directory, settings, setting_pairs, *options), logger)));
  });
}

}  // extern "C"
