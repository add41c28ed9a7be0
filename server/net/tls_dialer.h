// The server's dialer, which opens connections with or without TLS. It reads the certificates for
// each new connection. Any thread may call it.
#pragma once

#include <memory>

#include "engine/commands/network.h"
#include "engine/config/config.h"
#include "engine/replication/tcp_dialer.h"
#include "holdfast/result.h"
#include "server/tls/ca_folder.h"

namespace holdfast::server {

class TlsDialer final : public commands::Dialer {
 public:
  explicit TlsDialer(const config::Config& config);

  // Call this when the CA parameters have changed, because a hash name may be removed before the
  // next connection is opened.
  void NoteCaFolders();
  Result<std::unique_ptr<commands::Link>> Dial(const commands::Endpoint& endpoint, bool tls,
                                               const commands::IoTimeout& io_timeout) override;

 private:
  const config::Config& config_;
  TcpDialer plain_;
  tls::CaFolderRules ca_rules_;
};

}  // namespace holdfast::server
