// Finds out whether a follower can forward the commands of a new client. The links of the Raft
// protocol do not show that, because they stay open when new connections fail.
//
// The probe opens a twin on a new connection and closes it again. It does so for each new leader,
// after a client's twin has failed to open, and whenever no new connection has been made for some
// seconds. A node therefore notices both a failure and the recovery without any client.
//
// The Server of a cluster node owns it. It works on the thread that runs the context, which must
// have stopped before the probe is destroyed.
#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/commands/cluster_node.h"
#include "engine/store.h"
#include "server/net/forward/twin.h"
#include "server/net/forward/twin_outcomes.h"
#include "server/net/peer/peer_tls_source.h"

namespace holdfast::server {

class LeaderProbe final : private Twin::Listener {
 public:
  // It receives the reason why the node cannot forward, or an empty text once that has ended.
  using Report = std::function<void(const std::string& problem)>;

  LeaderProbe(asio::io_context& context, Store& store, PeerTlsSource peer_tls,
              const TwinOutcomes& outcomes, Report report);
  ~LeaderProbe() override;
  LeaderProbe(const LeaderProbe&) = delete;
  LeaderProbe& operator=(const LeaderProbe&) = delete;

 private:
  void OnFrame(std::string_view /*frame*/, bool /*is_push*/) override {}
  void OnNotice(const TwinNotice& /*greeting*/) override { NoteSuccess(); }
  void OnInputHandled(size_t /*pending_bytes*/) override {}
  void OnBroken(std::string_view reason) override;

  void ArmTimer();
  void Check();
  void Dial();
  void NoteSuccess();
  void SetProblem(std::string problem);

  asio::io_context& context_;
  Store& store_;
  const PeerTlsSource peer_tls_;
  const TwinOutcomes& outcomes_;
  const Report report_;
  asio::steady_timer timer_;
  uint64_t seen_opened_ = 0;
  uint64_t seen_failed_ = 0;
  commands::LeaderView leader_;
  std::unique_ptr<Twin> twin_;
  // These times are those of the monotonic clock.
  int64_t dialled_ms_ = 0;
  int64_t next_dial_ms_ = 0;
  std::optional<int64_t> failing_since_ms_;
  std::string problem_;
};

}  // namespace holdfast::server
