// How a server of a cluster gets the current TLS context for connections between nodes. Any thread
// may call the function. It is empty in a standalone server.
#pragma once

#include <functional>
#include <memory>

#include "server/tls/context.h"

namespace holdfast::server {

using PeerTlsSource = std::function<std::shared_ptr<const tls::Context>()>;

}  // namespace holdfast::server
