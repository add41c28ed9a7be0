// The host of a library or Lua module that is being loaded. Its code may register functions or
// commands, but may not call commands. It lives for one load, on the loading thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/commands/functions.h"
#include "engine/core/core.h"
#include "engine/script/host.h"

namespace holdfast {

class LoadingHost final : public script::Host {
 public:
  LoadingHost(Core& core, commands::Functions::Patience patience)
      : core_(core), patience_(patience) {}

  bool Call(std::span<const std::string_view> args, ReplySink& reply) override {
    static_cast<void>(args);
    reply.Error("ERR a library calls no commands while it is loaded");
    return true;
  }
  void BeginLibrary() override { started_ns_ = core_.clock().MonotonicNs(); }
  bool Tick() override {
    constexpr int64_t kMostNs = 500'000'000;  // Redis's
    return patience_ == commands::Functions::Patience::kEndless ||
           core_.clock().MonotonicNs() - started_ns_ < kMostNs;
  }
  void Log(LogLevel level, std::string_view line) override { core_.Report(level, line); }
  Permission Check(std::span<const std::string_view> args) override {
    static_cast<void>(args);
    return Permission::kDenied;
  }
  void SetPropagation(bool /*to_log*/, bool /*to_replicas*/) override {}

 private:
  Core& core_;
  const commands::Functions::Patience patience_;
  int64_t started_ns_ = 0;
};

}  // namespace holdfast
