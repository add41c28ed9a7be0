# subproject.py and debian-test take minutes, and are run by hand.
add_test(NAME embed.package
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/installed_test.py
                 ${PROJECT_BINARY_DIR})
set_tests_properties(embed.package PROPERTIES TIMEOUT ${TEST_TIMEOUT_S})
