# Builds with the compiler and the libraries of the environment that holds this file.
# tools/install-environment copies it there when the environment is complete.
if(CMAKE_CXX_COMPILER MATCHES "clang[^/]*$")
  message(FATAL_ERROR "This preset needs clang and Debian's packages. Delete build/env to use them.")
endif()
set(CMAKE_CXX_COMPILER ${CMAKE_CURRENT_LIST_DIR}/bin/g++)
set(CMAKE_PREFIX_PATH ${CMAKE_CURRENT_LIST_DIR})
set(CMAKE_FIND_USE_CMAKE_SYSTEM_PATH OFF)
set(CMAKE_FIND_USE_INSTALL_PREFIX OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
# This libstdc++ was configured for a glibc without pthread_cond_clockwait. Every timed wait would
# follow the wall clock, so setting that clock back would delay the sync of the AOF.
set(CMAKE_CXX_FLAGS_INIT "-D_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1 -DHF_JEMALLOC_LACKS_ALIGNED_ALLOC")
set(HOLDFAST_JEMALLOC_LIBRARY ${CMAKE_CURRENT_LIST_DIR}/lib/libjemalloc.so CACHE FILEPATH "")
set(HOLDFAST_DYGRAPHS_DIR ${CMAKE_CURRENT_LIST_DIR}/share/javascript/dygraphs CACHE PATH "")
