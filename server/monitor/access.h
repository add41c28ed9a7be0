// Decides what a client of the monitoring port may see, by the store's users and protected mode.
// Any thread may call it. It takes no shard lock, and a refusal is returned as the response.
#pragma once

#include <expected>
#include <string_view>

#include "server/monitor/http_handler.h"

namespace holdfast {
class Store;
}

namespace holdfast::monitor {

// What a client may see in addition to the fields of INFO.
struct Permissions {
  bool slow_log = false;
  bool cluster_members = false;
};

// Admits a client whose user may run INFO. Failed logins and refused users are added to ACL LOG.
std::expected<Permissions, Response> Authorize(Store& store, const Request& request,
                                               const Peer& peer);

// Whether a Host header names this machine in a way that no DNS server can redirect.
bool IsLiteralHost(std::string_view host);

}  // namespace holdfast::monitor
