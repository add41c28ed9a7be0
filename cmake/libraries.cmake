# Finds the libraries that Holdfast links and that have no CMake package of their own. Holdfast's
# build and its installed CMake package both include this file, so the installed package contains no
# paths of the machine that built it.

# Defines the imported target holdfast::lib_NAME for each library that is found. Sets `missing` to
# the Debian packages of the others.
function(holdfast_find_libraries missing)
  set(names isal lzf yaml lua rocksdb zstd lz4 re2)
  # Lua is compiled as C++, so that its errors run the destructors of the frames that they leave.
  set(files isal lzf yaml lua5.1-c++ rocksdb zstd lz4 re2)
  set(packages libisal-dev liblzf-dev libyaml-dev liblua5.1-0-dev librocksdb-dev libzstd-dev
               liblz4-dev libre2-dev)
  set(not_found "")
  foreach(name file package IN ZIP_LISTS names files packages)
    # The prefix keeps these apart from the cache variables of other projects, such as LUA_LIBRARY.
    string(TOUPPER HOLDFAST_${name}_LIBRARY variable)
    find_library(${variable} ${file})
    mark_as_advanced(${variable})
    if(NOT ${variable})
      list(APPEND not_found ${package})
    elseif(NOT TARGET holdfast::lib_${name})
      add_library(holdfast::lib_${name} UNKNOWN IMPORTED)
      set_target_properties(holdfast::lib_${name} PROPERTIES IMPORTED_LOCATION "${${variable}}")
    endif()
  endforeach()
  set(${missing} "${not_found}" PARENT_SCOPE)
endfunction()
