// A cluster's server calls this function to get the current TLS context for connections between
// nodes. Any thread may call it. It is empty in a standalone server.
#pragma once

#include <functional>
#include <memory>

#include "server/tls/context.h"

namespace holdfast::server {

using PeerTlsSource = std::function<std::shared_ptr<const tls::Context>()>;

}  // namespace holdfast::server
