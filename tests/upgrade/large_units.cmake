# Release 8544489 lacks HOLDFAST_LARGE_UNITS, so this file makes one unity source of each module that allows it.
cmake_language(DEFER CALL set_target_properties holdfast_kv holdfast_server
               PROPERTIES UNITY_BUILD_MODE BATCH UNITY_BUILD_BATCH_SIZE 0)
