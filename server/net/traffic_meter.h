// Counts the traffic and the buffer memory of one I/O thread's connections. Memory is reported in
// batches, both to `maxmemory-clients` and to the store's request budget.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <utility>

#include "engine/stats/statistics.h"
#include "server/net/client_memory.h"

namespace holdfast::server {

class TrafficMeter {
 public:
  TrafficMeter(commands::ThreadStatistics& statistics, ClientMemory& client_memory)
      : statistics_(statistics), client_memory_(client_memory) {}

  // These record one call of recv or send.
  void CountInput(uint64_t bytes) {
    statistics_.reads.Add(1);
    statistics_.net_input_bytes.Add(bytes);
  }
  void CountOutput(uint64_t bytes) {
    statistics_.writes.Add(1);
    statistics_.net_output_bytes.Add(bytes);
  }
  // Records the growth of a connection's buffers. Bytes that it shares with other connections count
  // for its client, but their creator has already charged them to the budget.
  void CountBuffers(int64_t bytes, int64_t shared_bytes) {
    unbudgeted_bytes_ += bytes;
    unreported_bytes_ += bytes + shared_bytes;
    if (unreported_bytes_ <= ClientMemory::kGrain && unreported_bytes_ >= -ClientMemory::kGrain)
        [[likely]]
      return;
    client_memory_.Add(std::exchange(unreported_bytes_, 0));
  }
  // Returns the growth that the caller must now charge to the budget. Less than a grain can wait.
  int64_t TakeUnbudgetedBytes(int64_t grain) {
    return std::abs(unbudgeted_bytes_) > grain ? std::exchange(unbudgeted_bytes_, 0) : 0;
  }

 private:
  commands::ThreadStatistics& statistics_;
  ClientMemory& client_memory_;
  int64_t unreported_bytes_ = 0;
  int64_t unbudgeted_bytes_ = 0;
};

}  // namespace holdfast::server
