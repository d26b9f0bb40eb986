# Speeds up the build of the third release (commit 8544489) by compiling each of these two modules as a single unity
# source. That release does not have the option HOLDFAST_LARGE_UNITS for this.
cmake_language(DEFER CALL set_target_properties holdfast_kv holdfast_server
               PROPERTIES UNITY_BUILD_MODE BATCH UNITY_BUILD_BATCH_SIZE 0)
