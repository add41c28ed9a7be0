// Whether a store can answer commands on its data. Any thread may ask. It takes no shard lock, so
// it answers even while a command holds all of them, and it cannot fail.
#pragma once

#include <string_view>

namespace holdfast {
class Store;
}

namespace holdfast::monitor {

// Returns a sentence that gives the reason, or an empty string if the store is ready. Anyone may
// read the sentence, so it reveals no names or addresses.
std::string_view WhyNotReady(Store& store);

}  // namespace holdfast::monitor
