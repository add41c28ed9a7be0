// The file in which a checkpoint keeps its group's name and slot map, as of the snapshot point
// (formats.md, "Slot map"). The functions of text_file.h write and read it.
#pragma once

#include <string_view>

namespace holdfast::snapshot {

// These names are stored on disk. A checkpoint lists the feature exactly if it has the file.
inline constexpr std::string_view kMapFile = "MAP";
inline constexpr std::string_view kSlotMapFeature = "slot-map";

}  // namespace holdfast::snapshot
