#include "server/cluster/node/node_settings.h"

#include <fmt/core.h>

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/cluster/node/initial_group.h"
#include "server/tls/settings.h"

namespace holdfast::cluster {
namespace {

constexpr int64_t kPeerPortOffset = 10000;
constexpr int64_t kHighestPort = 65535;

std::unexpected<Error> BadSetting(std::string why) {
  return MakeError(ErrorCode::kInvalidArgument, std::move(why));
}

bool IsWildcardAddress(std::string_view host) {
  return host == "*" || host == "::*" || host.find_first_not_of("0.:") == std::string_view::npos;
}

bool IsLoopbackHost(std::string_view host) {
  return host.starts_with("127.") || host == "::1" || host == "localhost";
}

// Other machines cannot reach a loopback address. One that `bind` marks as optional may be missing.
std::string HostOfBind(const config::Config& config) {
  std::string loopback;
  std::string optional;
  for (const std::string& word : config.Words("bind")) {
    const bool is_optional = word.starts_with('-');
    std::string host = word.substr(is_optional ? 1 : 0);
    if (IsWildcardAddress(host)) continue;
    if (!is_optional && !IsLoopbackHost(host)) return host;
    std::string& fallback = is_optional ? optional : loopback;
    if (fallback.empty()) fallback = std::move(host);
  }
  return loopback.empty() ? optional : loopback;
}

Result<std::optional<NodeAddress>> ListedAddress(const config::Config& config, NodeId id) {
  const std::vector<std::string> words = config.Words("cluster-initial-group");
  const std::vector<InitialGroup> groups = HF_TRY(ParseInitialGroups(words));
  for (const InitialGroup& group : groups) {
    if (const std::optional<size_t> position = group.Find(id))
      return group.nodes[*position].address;
  }
  return std::nullopt;
}

server::tls::Settings PeerTlsSettings(const config::Config& config) {
  return server::tls::Settings::ForPeers(
      {config.Path("cluster-tls-cert-file"), config.Path("cluster-tls-key-file")},
      config.Path("cluster-tls-ca-cert-file"));
}

Status RequireTlsFile(std::string_view parameter, const std::string& path) {
  if (!path.empty()) return {};
  return BadSetting(
      fmt::format("{} is not set: nodes authenticate each other with certificates", parameter));
}

}  // namespace

Result<uint16_t> PeerPort(const config::Config& config) {
  if (const int64_t own = config.Integer("cluster-port"); own != 0)
    return static_cast<uint16_t>(own);
  const int64_t port = config.Integer("port");
  if (port == 0) return BadSetting("cluster-port must be set, because port is 0");
  if (port + kPeerPortOffset > kHighestPort) {
    return BadSetting(fmt::format("cluster-port must be set, because port {} plus {} is above {}",
                                  port, kPeerPortOffset, kHighestPort));
  }
  return static_cast<uint16_t>(port + kPeerPortOffset);
}

Result<NodeAddress> AnnouncedAddress(const config::Config& config, NodeId id) {
  const std::optional<NodeAddress> listed = HF_TRY(ListedAddress(config, id));
  NodeAddress address{.host = config.Text("cluster-announce-hostname")};
  if (address.host.empty()) address.host = config.Text("cluster-announce-ip");
  if (address.host.empty()) address.host = listed ? listed->host : HostOfBind(config);
  if (address.host.empty()) {
    return BadSetting(
        "cluster-announce-ip must be set, because bind has no address at which other nodes can "
        "reach this one");
  }
  if (!IsValidHost(address.host) || IsWildcardAddress(address.host)) {
    return BadSetting(
        "the address to announce is not the IP address or name of a host: correct "
        "cluster-announce-ip or cluster-announce-hostname");
  }
  int64_t port = config.Integer("cluster-announce-port");
  if (port == 0) port = config.Integer("port");
  if (port == 0) port = config.Integer("tls-port");
  address.port = static_cast<uint16_t>(port);
  address.peer_port = static_cast<uint16_t>(config.Integer("cluster-announce-bus-port"));
  if (address.peer_port == 0 && listed) address.peer_port = listed->peer_port;
  if (address.peer_port == 0) address.peer_port = HF_TRY(PeerPort(config));
  return address;
}

Hello MakeHello(const config::Config& config, const NodeIdentity& identity, NodeAddress address) {
  return {.cluster_id = identity.cluster_id,
          .group_id = identity.group_id,
          .id = identity.id,
          .address = std::move(address),
          .databases = static_cast<uint64_t>(config.Integer("databases")),
          .hll_sparse_max_bytes = static_cast<uint64_t>(config.Integer("hll-sparse-max-bytes"))};
}

Result<PeerCredentials> LoadPeerCredentials(const config::Config& config) {
  const server::tls::Settings settings = PeerTlsSettings(config);
  const server::tls::CertificateFiles& files = settings.certificates.front();
  HF_TRY_STATUS(RequireTlsFile("cluster-tls-cert-file", files.certificate));
  HF_TRY_STATUS(RequireTlsFile("cluster-tls-key-file", files.key));
  HF_TRY_STATUS(RequireTlsFile("cluster-tls-ca-cert-file", settings.ca_paths.front()));
  // The stamp is taken first, so that a file that is replaced while it is read is read again.
  std::string stamp = settings.FileStamp();
  auto context = server::tls::Context::Make(settings);
  if (!context) {
    return BadSetting(
        "cluster-tls-cert-file, cluster-tls-key-file or cluster-tls-ca-cert-file cannot be used: " +
        context.error().message);
  }
  std::string name = (*context)->credentials().front().CommonName();
  if (name.empty()) {
    return BadSetting(
        fmt::format("cluster-tls-cert-file cannot be used: {} must have exactly one common name",
                    files.certificate));
  }
  return PeerCredentials{*std::move(context), std::move(name), std::move(stamp)};
}

std::string PeerFileStamp(const config::Config& config) {
  return PeerTlsSettings(config).FileStamp();
}

}  // namespace holdfast::cluster
