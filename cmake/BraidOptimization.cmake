# How much each source of the broker is optimized in a release build.
#
# Sources on the message paths get -O3 and line tables. The others are "cold": they get -O1 and no debug information,
# which compiles in about two thirds of the time. A source is cold if its path matches BRAID_COLD_SOURCES and does not
# match BRAID_HOT_SOURCES. `./dev bench compare` shows what a change to these lists costs for each message.
set(BRAID_COLD_SOURCES
  # Commands, administration and the life cycle of a node.
  apps/ clients/ config/ actors/admin/ actors/member/ actors/metrics/ actors/node/ actors/log/health/
  actors/vhosts/definitions/ actors/vhosts/wire/ actors/vhosts/remote/definition persistence/catalog/ schemas/registry/
  persistence/offline/
  "actors/door/(audit|follower|keeper)" security/login/ security/spellings/ security/stored_accounts
  cluster/[^/]*$ cluster/nodes/ cluster/replica/ cluster/storage/
  # Kafka's requests, and the coordinators that work for each request and not for each record.
  codecs/kafka/messages/ actors/kafka/handlers actors/groups/ actors/transactions/
  # These spend their time in libraries, or wait for other systems.
  connect/ objects/ codecs/otlp/ actors/extensions/ actors/links/ actors/mirrors/ actors/mqtt_bridge/ actors/registry/ actors/tier/
  actors/rocketmq_state/ actors/rocketmq/admin/
  # These are for tests.
  actors/simulation/ .*/testing/)
set(BRAID_HOT_SOURCES
  actors/extensions/actors/
  actors/admin/streams/ config/json cluster/directory actors/groups/shares/ "connect/iceberg/(message_row|parquet_writer|row_group|row_shredder)"
  "(codecs/kafka/messages|actors/kafka/handlers)/(produce|fetch)\\.cpp")

set(BRAID_HOT_OPTIONS $<$<CONFIG:Release>:-O3>)
set(BRAID_COLD_OPTIONS $<$<CONFIG:Release>:-O1> $<$<CONFIG:Release>:-g0>)
# From version 13, g++ for x86 sets these two at -O2 and above, and rejects a precompiled header that differs in them.
include(CheckCXXCompilerFlag)
check_cxx_compiler_flag(-munroll-only-small-loops BRAID_HAS_UNROLL_OPTION)
if(BRAID_HAS_UNROLL_OPTION)
  list(APPEND BRAID_COLD_OPTIONS $<$<CONFIG:Release>:-munroll-only-small-loops> $<$<CONFIG:Release>:-mvzeroupper>)
endif()

# braid_split_cold(hot cold sources...)
#
# Sets the variables `hot` and `cold` to the sources of each kind. The sources have absolute paths.
function(braid_split_cold hot cold)
  list(JOIN BRAID_COLD_SOURCES "|" cold_pattern)
  list(JOIN BRAID_HOT_SOURCES "|" hot_pattern)
  set(hot_sources)
  set(cold_sources)
  foreach(source ${ARGN})
    file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${source})
    if(path MATCHES "^(${cold_pattern})" AND NOT path MATCHES "^(${hot_pattern})")
      list(APPEND cold_sources ${source})
    else()
      list(APPEND hot_sources ${source})
    endif()
  endforeach()
  set(${hot} ${hot_sources} PARENT_SCOPE)
  set(${cold} ${cold_sources} PARENT_SCOPE)
endfunction()
