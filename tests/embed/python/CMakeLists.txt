add_test(NAME embed.python_package
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/run
                 $<TARGET_FILE:holdfast_shared>)
set_tests_properties(embed.python_package PROPERTIES TIMEOUT 600)
