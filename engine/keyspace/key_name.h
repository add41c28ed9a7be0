// Owns a copy of a key's name and database, for tables that outlive the command.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

namespace holdfast::keyspace {

struct KeyName {
  int database;
  std::string key;
  bool operator==(const KeyName&) const = default;

  struct Hash {
    size_t operator()(const KeyName& name) const {
      return std::hash<std::string>()(name.key) ^ static_cast<size_t>(name.database);
    }
  };
};

}  // namespace holdfast::keyspace
