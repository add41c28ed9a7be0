// The one place that decides whether a server is ready, which means that it would serve a new
// client's read, and that its data is current or becomes current by itself.
//
// Any thread may ask. It takes no shard lock, so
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
// Whether a script has run for so long that other clients get the error BUSY.
bool IsScriptBusy(Store& store);

}  // namespace holdfast::monitor
