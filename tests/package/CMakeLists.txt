# The scripts that take minutes are not tests of ctest. .ci/full runs debian-test,
# older-system-test, rocksdb-versions-test and container_run.py, and the others are run by hand.
add_test(NAME embed.package
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/installed_test.py
                 ${PROJECT_BINARY_DIR})
set_tests_properties(embed.package PROPERTIES TIMEOUT ${TEST_TIMEOUT_S})

function(add_program_test name)
  add_test(NAME package.${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${ARGN})
  set_tests_properties(package.${name} PROPERTIES TIMEOUT ${TEST_TIMEOUT_S}
                       ENVIRONMENT "HOLDFAST_BUILD=${PROJECT_BINARY_DIR}")
endfunction()
add_program_test(entrypoint)
if(HOLDFAST_CLUSTER)
  add_program_test(data_owner)
else()
  add_program_test(data_owner --only standalone)
endif()
