// What an operator should know before trusting this machine with data: memory overcommit,
// transparent huge pages, little disk left. Each finding is one line that says what to do. Called
// once by main() before serving; reads /proc and /sys, changes nothing.
#pragma once

#include <string>
#include <vector>

#include "engine/config/config.h"
#include "holdfast/file_system.h"

namespace holdfast::server {

std::vector<std::string> CheckMachine(const config::Config& config, FileSystem& file_system);

}  // namespace holdfast::server
