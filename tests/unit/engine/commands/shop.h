// The behaviour that custom commands must have, however they are written. A program, a module and a
// script each implement the commands of a shop, and all must give the replies listed here.
#pragma once

#include <string_view>
#include <utility>

namespace holdfast::commands {

// shop.reserve STOCK BASKET COUNT  write, denyoom, @string: moves as many, [left, in the basket]
// shop.total KEY [KEY ...]         readonly: the sum
// shop.cheat KEY                   readonly: tries to SET, and replies what that said
// shop.show                        replies of all types
// shelf|clear KEY                  write: deletes it
// shelf|size KEY                   readonly: STRLEN
inline constexpr std::pair<std::string_view, std::string_view> kShopExchanges[] = {
    {"SET {s}stock 10", "OK"},
    {"SHOP.RESERVE {s}stock {s}basket 3", "[7, 3]"},
    {"shop.reserve {s}stock {s}basket 8", "OUTOFSTOCK only 7 left"},
    {"shop.total {s}stock {s}basket {s}none", "10"},
    {"GET {s}stock", "\"7\""},
    {"shop.reserve {s}stock {s}basket", "ERR wrong number of arguments for 'shop.reserve' command"},
    {"shop.cheat {s}stock", "ERR Write commands are not allowed from read-only scripts."},
    {"shop.show", "[\"bulk\\x00\", plain, 5, 2.5, nil, {\"a\": 1}]"},
    {"SHELF SIZE {s}stock", "1"},
    {"shelf clear {s}stock", "1"},
    {"EXISTS {s}stock", "0"},
    {"shelf", "ERR wrong number of arguments for 'shelf' command"},
    {"shelf burn {s}stock", "ERR unknown subcommand 'burn'. Try SHELF HELP."},
    // In transactions and scripts.
    {"SET {s}stock 5", "OK"},
    {"MULTI", "OK"},
    {"shop.reserve {s}stock {s}basket 1", "QUEUED"},
    {"INCR {s}stock", "QUEUED"},
    {"shop.total {s}stock", "QUEUED"},
    {"EXEC", "[[4, 4], 5, 5]"},
    {"EVAL 'return redis.call(\"shop.reserve\", KEYS[1], KEYS[2], 2)[2]' 2 {s}stock {s}basket",
     "6"},
    {"EVAL_RO 'return redis.call(\"shop.total\", KEYS[1])' 1 {s}stock", "3"},
    {"EVAL_RO 'return redis.pcall(\"shop.reserve\", KEYS[1], KEYS[2], 2)' 2 {s}stock {s}basket",
     "ERR Write commands are not allowed from read-only scripts."},
    {"EVAL 'return redis.call(\"shop.reserve\", KEYS[1], KEYS[2], 9)' 2 {s}stock {s}basket",
     "OUTOFSTOCK only 3 left script: 1073f93a06b058989ab3c517696f48b5b62fa769, on @user_script:1."},
    // What the store says of them.
    {"COMMAND GETKEYS shop.reserve a b 1", "[\"a\", \"b\"]"},
    {"COMMAND GETKEYSANDFLAGS shop.total a b", "[[\"a\", ~[RO, access]], [\"b\", ~[RO, access]]]"},
    {"COMMAND LIST FILTERBY PATTERN shop.*",
     "[\"shop.reserve\", \"shop.total\", \"shop.cheat\", \"shop.show\"]"},
    {"COMMAND LIST FILTERBY PATTERN shelf*", "[\"shelf\", \"shelf|clear\", \"shelf|size\"]"},
};

}  // namespace holdfast::commands
