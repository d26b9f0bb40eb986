# Release 8544489 lacks HOLDFAST_LARGE_UNITS. This does the same for its modules that allow it.
cmake_language(DEFER CALL set_target_properties holdfast_kv holdfast_server
               PROPERTIES UNITY_BUILD_MODE BATCH UNITY_BUILD_BATCH_SIZE 0)
