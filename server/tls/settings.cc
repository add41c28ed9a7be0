#include "server/tls/settings.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <ranges>
#include <utility>

#include "server/tls/pem.h"

namespace holdfast::server::tls {
namespace {

std::string StampOf(const std::string& path) {
  struct stat found{};
  if (path.empty() || ::stat(path.c_str(), &found) != 0) return path + ";";
  return fmt::format("{}:{}:{}.{};", path, found.st_ino, found.st_ctim.tv_sec,
                     found.st_ctim.tv_nsec);
}

// OpenSSL reads tls-ca-cert-dir as a list with colons. A path that exists is not split.
std::vector<std::string> CaFolders(const config::Config& config) {
  const std::string whole = config.Path("tls-ca-cert-dir");
  if (struct stat found{}; ::stat(whole.c_str(), &found) == 0) return {whole};
  const std::string list = config.Text("tls-ca-cert-dir");
  std::vector<std::string> folders;
  for (const auto part : std::views::split(list, ':')) {
    const std::string name(part.begin(), part.end());
    if (name.empty()) continue;
    folders.push_back(name.starts_with('/') ? name
                                            : fmt::format("{}/{}", config.Text("dir"), name));
  }
  return folders;
}

}  // namespace

Settings Settings::From(const config::Config& config) {
  Settings now;
  now.certificates.push_back({config.Path("tls-cert-file"), config.Path("tls-key-file")});
  const std::vector<std::string> more = config.Paths("tls-extra-cert-files");
  for (size_t i = 0; i + 1 < more.size(); i += 2)
    now.certificates.push_back({more[i], more[i + 1]});
  now.key_password = config.Text("tls-key-file-pass");
  now.ca_paths = config.Paths("tls-extra-ca-certs");
  if (std::string file = config.Path("tls-ca-cert-file"); !file.empty())
    now.ca_paths.push_back(std::move(file));
  now.optional_ca_paths = CaFolders(config);
  for (const std::string& folder : now.optional_ca_paths) now.ca_paths.push_back(folder);
  now.client_certificates = config.Enum<ClientCertificates>("tls-auth-clients");
  now.user_from = config.Enum<UserFrom>("tls-auth-clients-user");
  now.protocols = config.Text("tls-protocols");
  now.ciphers = config.Text("tls-ciphers");
  now.ciphersuites = config.Text("tls-ciphersuites");
  now.dh_file = config.Path("tls-dh-params-file");
  now.own_cipher_order = config.Bool("tls-prefer-server-ciphers");
  now.caches_sessions = config.Bool("tls-session-caching");
  now.cached_sessions = config.Integer("tls-session-cache-size");
  now.session_seconds = config.Integer("tls-session-cache-timeout");
  return now;
}

Settings Settings::ForPeers(CertificateFiles files, std::string ca) {
  Settings peers;
  peers.certificates.push_back(std::move(files));
  peers.ca_paths.push_back(std::move(ca));
  peers.protocols = "TLSv1.3";
  peers.caches_sessions = false;
  peers.dials = true;
  peers.between_peers = true;
  return peers;
}

Settings Settings::ForDialling(const config::Config& config) {
  Settings dialling = From(config);
  dialling.certificates.resize(1);
  if (std::string certificate = config.Path("tls-client-cert-file"); !certificate.empty()) {
    dialling.certificates.front() = {std::move(certificate), config.Path("tls-client-key-file")};
    dialling.key_password = config.Text("tls-client-key-file-pass");
  }
  if (dialling.certificates.front().certificate.empty()) dialling.certificates.clear();
  dialling.client_certificates = ClientCertificates::kNeeded;  // This turns verification on.
  dialling.user_from = UserFrom::kNowhere;
  // Empty names stay in the list, so that a value of nothing but spaces matches no certificate.
  const std::string names = config.Text("tls-expected-peer-name");
  for (const auto name : std::views::split(names, ' '))
    dialling.peer_names.emplace_back(name.begin(), name.end());
  dialling.dh_file.clear();
  dialling.caches_sessions = false;
  dialling.dials = true;
  return dialling;
}

std::string Settings::FileStamp() const {
  std::string stamp = StampOf(dh_file);
  for (const CertificateFiles& files : certificates)
    stamp += StampOf(files.certificate) + StampOf(files.key);
  for (const std::string& path : ca_paths) {
    stamp += StampOf(path);
    for (const std::string& member : MembersOf(path)) stamp += StampOf(member);
  }
  return stamp;
}

}  // namespace holdfast::server::tls
