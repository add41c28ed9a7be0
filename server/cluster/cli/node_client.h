// Sends one command to the peer port of a running node, and waits for the reply. The certificate of
// the cluster gives the connection all permissions. Any thread may call it.
#pragma once

#include <chrono>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "server/cluster/log/members.h"
#include "server/tls/context.h"

namespace holdfast::cluster {

// The reply must be a string. An error reply fails with kDenied. If there is no reply within
// `timeout`, it fails with kUnavailable, and the command may have run.
Result<std::string> AskNode(const std::shared_ptr<const server::tls::Context>& tls,
                            const NodeAddress& node,
                            std::initializer_list<std::string_view> command,
                            std::chrono::milliseconds timeout);
// The same for a command whose length is known only at run time.
Result<std::string> SendToNode(const std::shared_ptr<const server::tls::Context>& tls,
                               const NodeAddress& node, std::span<const std::string_view> command,
                               std::chrono::milliseconds timeout);

}  // namespace holdfast::cluster
