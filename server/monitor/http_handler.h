// The interface between the HTTP server and the code that answers its requests. Only the monitor's
// HTTP thread uses it. A failure is a response with an error status.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/monitor/http_message.h"

namespace holdfast::monitor {

struct Peer {
  std::string address;  // For example "127.0.0.1:50000" or "[::1]:50000".
  std::string local_address;
  bool uses_tls = false;
  bool has_certificate = false;  // The client has shown one from a trusted authority.
  // It is set if `tls-auth-clients-user` applies to the client.
  std::optional<std::vector<std::string>> certificate_users = {};
};

// It must be called once, at once or later. It does nothing if the connection has been closed.
using Responder = std::function<void(const Response&)>;
// It must not block.
using Handler = std::function<void(const Request&, const Peer&, Responder)>;

}  // namespace holdfast::monitor
