// The values of the tls-* parameters at one moment. Any thread may use this plain value.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/config/config.h"

namespace holdfast::server::tls {

enum class ClientCertificates : uint8_t { kNone, kNeeded, kOptional };  // as the parameter's names
enum class UserFrom : uint8_t { kNowhere, kCommonName, kUri };          // the same

struct CertificateFiles {
  std::string certificate;  // with the chain behind it
  std::string key;
};

struct Settings {
  // The first is for clients that ask for no name, or for one that no other has.
  std::vector<CertificateFiles> certificates;
  std::string key_password;
  std::vector<std::string> ca_paths;  // files and folders, of those who sign clients' certificates
  // The entries of `ca_paths` that may be missing, as OpenSSL allows for tls-ca-cert-dir.
  std::vector<std::string> optional_ca_paths;
  ClientCertificates client_certificates = ClientCertificates::kNeeded;
  UserFrom user_from = UserFrom::kNowhere;
  // If there are any, the other end's certificate must have one of these names or addresses.
  std::vector<std::string> peer_names;
  std::string protocols;
  std::string ciphers;
  std::string ciphersuites;
  std::string dh_file;
  bool own_cipher_order = false;
  bool caches_sessions = true;
  int64_t cached_sessions = 0;
  int64_t session_seconds = 0;
  bool dials = false;  // The context also serves the side that opens a connection.
  // The other end trusts the same authorities, and sees the certificate as a server's and a
  // client's.
  bool between_peers = false;

  static Settings From(const config::Config& config);
  // For both ends of a connection between nodes. Each end verifies the other's chain, but no host
  // name. Sessions are not resumed.
  static Settings ForPeers(CertificateFiles files, std::string ca);
  // For the connections that the server opens to a primary or for MIGRATE. The other server's
  // chain is verified, and its name if tls-expected-peer-name is set. A certificate is optional.
  static Settings ForDialling(const config::Config& config);
  // Of every file that these name: differs once one of them has been replaced.
  std::string FileStamp() const;
};

}  // namespace holdfast::server::tls
