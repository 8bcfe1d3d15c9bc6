# The clients that people have, in other languages than ours, against the real binary: one broker per suite, started by
# launch.py. The clients themselves are brought by prepare.py, once, as a fixture of the suites that need them.
set(BRAID_CLIENTS_CACHE ${CMAKE_SOURCE_DIR}/build/clients CACHE PATH "Where the clients of npm, Maven and PyPI are kept")
# Debian's own interpreter: its packages (python3-kafka, python3-paho-mqtt) are seen by no other.
set(python /usr/bin/python3)

foreach(kind node java python)
  add_test(NAME "clients: ${kind} packages"
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/prepare.py ${kind} --cache ${BRAID_CLIENTS_CACHE})
  set_tests_properties("clients: ${kind} packages" PROPERTIES
    FIXTURES_SETUP clients_${kind} LABELS clients TIMEOUT 1800)
endforeach()

# braid_client_suite(name [TLS] [KIND kind] [SETTINGS a.b=c...] [ENVIRONMENT A=b...] COMMAND command...)
function(braid_client_suite name)
  cmake_parse_arguments(SUITE "TLS" "KIND" "SETTINGS;ENVIRONMENT;COMMAND" ${ARGN})
  list(TRANSFORM SUITE_SETTINGS PREPEND "--set=")
  if(SUITE_TLS)
    list(APPEND SUITE_SETTINGS --tls)
  endif()
  add_test(NAME "clients: ${name}"
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/launch.py --braid $<TARGET_FILE:braid> ${SUITE_SETTINGS}
      -- ${SUITE_COMMAND})
  set_tests_properties("clients: ${name}" PROPERTIES LABELS clients TIMEOUT 600 ENVIRONMENT "${SUITE_ENVIRONMENT}")
  if(SUITE_KIND)
    set_tests_properties("clients: ${name}" PROPERTIES FIXTURES_REQUIRED clients_${SUITE_KIND})
  endif()
endfunction()

# A suite of JavaScript is a folder of *.test.js; the modules lie in the cache.
foreach(suite kafkajs confluent mqttjs amqplib tls)
  file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/node/${suite}/*.test.js)
  set(ports)
  if(suite STREQUAL "tls")
    set(ports TLS)
  endif()
  if(files)
    braid_client_suite("node ${suite}" ${ports} KIND node
      ENVIRONMENT "NODE_PATH=${BRAID_CLIENTS_CACHE}/node/node_modules:${CMAKE_CURRENT_SOURCE_DIR}/node"
      COMMAND node --test --test-concurrency=1 --test-reporter=spec ${files})
  endif()
endforeach()

# Java is compiled at test time, against the jars of the cache. A topic that a test calls unknown stays so, and what
# compaction takes goes at once.
braid_client_suite(java TLS KIND java SETTINGS kafka.auto_create_topics=false storage.retention_check_interval=100ms
  kafka.group_consumer_heartbeat_interval=200ms kafka.group_share_heartbeat_interval=200ms kafka.group_settings_bounded=false
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/java/run.sh ${BRAID_CLIENTS_CACHE}/java --exclude-tag=framework)
# Frameworks on top of the client, each in a process of its own that is killed on its way, as the broker is.
braid_client_suite("java frameworks" KIND java SETTINGS storage.retention_check_interval=100ms
  kafka.group_consumer_heartbeat_interval=200ms
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/java/run.sh ${BRAID_CLIENTS_CACHE}/java --include-tag=framework)

# Python: each client with its tests; kafka-python in Debian's version and in the current one.
function(braid_python_suite name)
  cmake_parse_arguments(SUITE "" "PACKAGES" "MODULES;SETTINGS;ENVIRONMENT" ${ARGN})
  # What is left over is `TLS`.
  braid_client_suite("python ${name}" ${SUITE_UNPARSED_ARGUMENTS} KIND python SETTINGS ${SUITE_SETTINGS} ENVIRONMENT ${SUITE_ENVIRONMENT}
    "PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/python:${SUITE_PACKAGES}" PYTHONDONTWRITEBYTECODE=1
    COMMAND ${python} -m unittest -v ${SUITE_MODULES})
  list(TRANSFORM SUITE_MODULES REPLACE "\\..*" "")
  set_property(DIRECTORY APPEND PROPERTY BRAID_PYTHON_MODULES ${SUITE_MODULES})
endfunction()
# The older one connects first, and then computes a batch's checksum in Python: for 8 MB on a busy machine over ten seconds.
braid_python_suite("kafka-python 2" SETTINGS limits.handshake_timeout=1m MODULES kafka_python_test)
braid_python_suite("kafka-python 3" PACKAGES ${BRAID_CLIENTS_CACHE}/python/packages MODULES kafka_python_test)
braid_python_suite(paho MODULES paho_test paho_sessions_test)
# `./dev test long paho crash` kills the broker more often.
braid_python_suite("paho crash" MODULES paho_crash_test)
set_tests_properties("clients: python paho crash" PROPERTIES LABELS "clients;long" TIMEOUT 900)
braid_python_suite(librdkafka PACKAGES ${BRAID_CLIENTS_CACHE}/python/packages MODULES librdkafka_test)
braid_python_suite("librdkafka transactions" PACKAGES ${BRAID_CLIENTS_CACHE}/python/packages MODULES transactions_test
  SETTINGS kafka.group_consumer_heartbeat_interval=200ms)
braid_python_suite("librdkafka shares" PACKAGES ${BRAID_CLIENTS_CACHE}/python/packages MODULES shares_test
  SETTINGS kafka.group_share_heartbeat_interval=200ms)
foreach(part answers operators)
  braid_python_suite("kafka ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES kafka_${part}_test)
endforeach()
braid_python_suite("schema registry" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES schema_registry_test)
braid_python_suite("schema checks" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES schema_checks_test schema_readers_test)
# AMQP: what pika sees of each feature, and frames that no client should send; Debian's commands; crashes and churn.
braid_python_suite("pika declaring" MODULES pika_exchange_test pika_queue_test)
braid_python_suite("pika connections" MODULES pika_connection_test)
braid_python_suite("pika arguments" MODULES pika_arguments_test)
braid_python_suite("pika messages" MODULES pika_publish_test pika_consumer_test)
braid_python_suite("pika memory alarm" MODULES pika_alarm_test ENVIRONMENT BRAID_ALARM=memory
  SETTINGS limits.memory_budget_bytes=16MiB)
braid_python_suite("pika disk alarm" MODULES pika_alarm_test ENVIRONMENT BRAID_ALARM=disk
  SETTINGS limits.disk_free_bytes=1024TiB)
braid_python_suite("pika policies" MODULES pika_policy_test pika_definitions_test)
braid_python_suite("pika bridge" MODULES pika_bridge_test)
braid_python_suite("pika limits" MODULES pika_limits_test
  SETTINGS amqp.max_exchanges=3 amqp.max_queues=4 amqp.max_bindings=5)
braid_python_suite("pika durability" MODULES pika_durability_test)
braid_python_suite("pika streams" PACKAGES ${BRAID_CLIENTS_CACHE}/python/packages MODULES pika_stream_test)
braid_python_suite("pika timeouts" MODULES pika_timeout_test SETTINGS amqp.consumer_timeout=1s)
braid_python_suite(amqp-tools MODULES amqp_tools_test)
braid_python_suite("amqp crash" MODULES amqp_crash_test)
braid_python_suite("amqp churn" MODULES amqp_churn_test)
braid_python_suite("crowded partitions" PACKAGES ${BRAID_CLIENTS_CACHE}/python/packages MODULES crowded_partitions_test
  SETTINGS limits.memory_budget_bytes=16MiB ENVIRONMENT BRAID_OPTIMIZED=$<CONFIG:Release>)
braid_python_suite(backlogs TLS PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages MODULES backlog_test
  SETTINGS limits.max_send_buffer_bytes=256KiB amqp.delivery_window_bytes=32KiB)
braid_python_suite(flood MODULES greedy_clients_test.Flood greedy_clients_test.Inflating
  SETTINGS node.loops=1 limits.max_inflight_bytes=16MiB ENVIRONMENT BRAID_OPTIMIZED=$<CONFIG:Release>)
# Everybody asks for too much at once. `./dev test long greedy` asks for more, and once more in a budget for the largest.
function(braid_greedy_suite name test)
  braid_python_suite("${name}" MODULES greedy_clients_test.GreedyClients.${test}
    SETTINGS log.level=debug limits.send_timeout=20s ${ARGN} ENVIRONMENT BRAID_OPTIMIZED=$<CONFIG:Release>)
  set_tests_properties("clients: python ${name}" PROPERTIES LABELS "clients;long" RUN_SERIAL ON TIMEOUT 1800)
endfunction()
braid_greedy_suite("greedy clients" test_all_at_once_harm_nobody
  limits.memory_budget_bytes=256MiB storage.checkpoint_interval=2s)
braid_greedy_suite("greedy clients at the largest" test_the_largest_too
  limits.memory_budget_bytes=2GiB storage.checkpoint_interval=15s)
# TLS: these start brokers of their own, with launch.py as a module.
foreach(part clients certificates stream)
  braid_python_suite("tls ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR} MODULES tls_${part}_test
    ENVIRONMENT BRAID_OPTIMIZED=$<CONFIG:Release>)
endforeach()
# Log-in and rules, likewise. The table is walked with the clients of all three languages.
foreach(part login login_sources login_directories rules detours access_table accounts disclosure tenant_limits tenant_borders
    bounded_work tls_chain)
  braid_python_suite("security ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES ${part}_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE} BRAID_OPTIMIZED=$<CONFIG:Release>)
endforeach()
set_tests_properties("clients: python security access_table" PROPERTIES TIMEOUT 900
  FIXTURES_REQUIRED "clients_python;clients_node;clients_java")
foreach(part sparkplug saved_files management_api)
  braid_python_suite(${part} PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES ${part}_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
endforeach()
# The commands, and what the broker tells other tools; likewise.
foreach(part commands_table_test commands_test.Messages commands_test.Diagnosis backup_test traces_test idle_test
    apply_test apply_safety_test core_state_test history_test.OneNode history_test.ThreeNodes command_habits_test
    standstill_test page_cache_test)
  string(REGEX REPLACE "_test\\.?" " " name ${part})
  string(STRIP ${name} name)
  braid_python_suite("${name}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES ${part} ENVIRONMENT BRAID_OPTIMIZED=$<CONFIG:Release>)
endforeach()
# The admin port. The crowd is a hundred thousand in an optimized build.
foreach(part table data changes rabbitmq crowd)
  braid_python_suite("http ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES http_${part}_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE} BRAID_OPTIMIZED=$<CONFIG:Release>)
endforeach()
set_tests_properties("clients: python http crowd" "clients: python idle" PROPERTIES RUN_SERIAL ON)
set_tests_properties("clients: python idle" PROPERTIES LABELS "clients;long")
# Three and more processes. `./dev test long goingon` kills them more often, and so does `faults`, under load;
# `./dev test long cuts` is ten runs of 300 s with kills, pauses, cuts and full disks, of three nodes and of five;
# or BRAID_RUNS.
foreach(part nodes_test.Forming nodes_test.GoingOn refusing_test settings_test access_test unlike_test inflating_test
    shards_test.Failover shards_test.Copies outliving_test any_node_test stranded_test places_test
    spread_test.Lending spread_test.ComingHome leaders_test faults_test.Faults faults_test.Upgrades cuts_test
    transactions_test deposed_test put_back_test apart_test.Sharing apart_test.Gathering apart_test.Losing disks_test
    calls_test.Features calls_test.Storm changes_test names_test damage_test listeners_test floods_test crowds_test refusals_test
    routing_test.Routing routing_test.ColdStart barrier_test growth_test sessions_test.SessionFailover sessions_test.SessionOutage
    sessions_test.SessionFeatures queues_test.QueueFailover queues_test.QueueFeatures transfers_test.Transfers
    state_shards_test.StateShards session_shards_test.SessionShards balancer_test.Balancer
    admin_test.Totals admin_test.Stalled equal_nodes_test.EqualNodes
    placement_test.WithoutDataNode placement_test.AdminOnAnyNode placement_test.InMemory
    safety_test.Clocks safety_test.Histories safety_test.Clients safety_test.Operators
    placement_test.SharedRecords backup_test recover_test confinement_test scale_test.DataLinks scale_test.Crowd)
  string(REGEX REPLACE "^[a-z_]*_test\\.|_test" "" name ${part})
  braid_python_suite("cluster ${name}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES cluster_${part} ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE} BRAID_OPTIMIZED=$<CONFIG:Release>)
endforeach()
set_tests_properties("clients: python cluster Forming" "clients: python cluster GoingOn" PROPERTIES LABELS "clients;long"
  TIMEOUT 900)
set_tests_properties("clients: python cluster Faults" PROPERTIES LABELS "clients;long;long_only" TIMEOUT 1800)
set_tests_properties("clients: python cluster cuts" "clients: python cluster transactions" "clients: python cluster Storm"
  "clients: python cluster barrier" "clients: python cluster SessionFailover" "clients: python cluster QueueFailover"
  "clients: python cluster Transfers" PROPERTIES LABELS "clients;long" TIMEOUT 9000)
# It writes gigabytes, and a leader whose sync takes a second makes way: here, or in a test beside it.
set_tests_properties("clients: python cluster inflating" "clients: python cluster floods" "clients: python cluster crowds"
  "clients: python cluster confinement" "clients: python cluster Crowd" PROPERTIES RUN_SERIAL ON)
# A planned move waits only so long for acknowledgements and answers, and then counts as a failure.
set_tests_properties("clients: python cluster Transfers" PROPERTIES RUN_SERIAL ON)
if(BRAID_SANITIZE)  # five such nodes need both cores
  set_tests_properties("clients: python cluster Sharing" "clients: python cluster Gathering"
    "clients: python cluster Losing" "clients: python cluster Features" "clients: python cluster Storm"
    "clients: python cluster ColdStart" "clients: python cluster WithoutDataNode"
    "clients: python cluster backup" "clients: python cluster recover" PROPERTIES RUN_SERIAL ON)
endif()
foreach(name Faults Upgrades cuts transactions)
  set_tests_properties("clients: python cluster ${name}" PROPERTIES FIXTURES_REQUIRED "clients_python;clients_java;clients_node")
endforeach()
# The other side of the rolling upgrade is a second build, whose wire forms have more fields.
set(next_release ${CMAKE_SOURCE_DIR}/build/next)
add_test(NAME "clients: build of a next release"
  COMMAND ${python} -B ${CMAKE_SOURCE_DIR}/tests/compatibility/next_release.py ${next_release})
set_tests_properties("clients: build of a next release" PROPERTIES FIXTURES_SETUP next_release LABELS clients
  RUN_SERIAL ON TIMEOUT 3600)
set_property(TEST "clients: python cluster Upgrades" APPEND PROPERTY FIXTURES_REQUIRED next_release)
set_property(TEST "clients: python cluster Upgrades" APPEND PROPERTY
  ENVIRONMENT BRAID_NEXT_BINARY=${next_release}/build/release/braid)
# Whole nodes in virtual time; `./dev test long simulation` takes 10,000 seeds, or BRAID_SEEDS.
add_test(NAME "simulation of whole clusters" COMMAND ${python} -B -m unittest -v simulation_test simulation_apart_test
  simulation_lasting_test simulation_links_test simulation_scale_test simulation_edge_test
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/python)
# No run depends on the allocator, and none is asked for its memory: with these it takes about a tenth less.
set(allocator glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=4000:glibc.malloc.top_pad=67108864)
set_tests_properties("simulation of whole clusters" PROPERTIES LABELS long TIMEOUT 100000 COST 400
  ENVIRONMENT "BRAID_BINARY=$<TARGET_FILE:braid>;BRAID_OPTIMIZED=$<CONFIG:Release>;GLIBC_TUNABLES=${allocator}")
add_test(NAME "simulation finds planted bugs" COMMAND ${python} -B -m unittest -v simulation_planted_test
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/python)
set_tests_properties("simulation finds planted bugs" PROPERTIES LABELS long TIMEOUT 20000 COST 300
  ENVIRONMENT "BRAID_BINARY=$<TARGET_FILE:braid>")
# Each mixture of faults with a few seeds, and each scenario that once found a fault.
add_test(NAME "simulation in short" COMMAND ${python} -B -m unittest -v
  simulation_test.Simulation.test_no_mixture_of_faults_breaks_a_promise
  simulation_test.Simulation.test_faults_that_were_found_stay_mended
  simulation_test.Simulation.test_a_seed_gives_the_same_bytes_and_another_does_not
  simulation_test.Simulation.test_a_cluster_that_does_lose_is_found_out
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/python)
set_tests_properties("simulation in short" PROPERTIES LABELS quick TIMEOUT 1800 COST 100
  ENVIRONMENT "BRAID_BINARY=$<TARGET_FILE:braid>;BRAID_SEEDS=2;GLIBC_TUNABLES=${allocator}")
# Suites of one broker, through a node that keeps nothing; where they kill the broker, the cluster loses its leader.
braid_python_suite("through an entrance" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES paho_test transactions_test shares_test schema_registry_test.InterfaceTest
    schema_checks_test.WaysTest.test_each_protocol_is_refused_in_its_own_words
    schema_checks_test.WaysTest.test_a_dead_letter_is_durable_when_it_is_acknowledged
  SETTINGS kafka.group_consumer_heartbeat_interval=200ms kafka.group_share_heartbeat_interval=200ms ENVIRONMENT BRAID_CLUSTER=1)
# The Go client's own integration tests.
braid_client_suite("go amqp091" SETTINGS amqp.product=RabbitMQ COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/go/run.sh ${BRAID_CLIENTS_CACHE}/go)
# AMQP 1.0. `./dev test long conversations` changes more of them at random.
add_test(NAME "clients: amqp10 packages"
  COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/amqp10/prepare.py amqp10 --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("clients: amqp10 packages" PROPERTIES FIXTURES_SETUP clients_amqp10 LABELS clients TIMEOUT 1800)
braid_python_suite(proton MODULES proton_test)
braid_python_suite("proton access" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES proton_access_test ENVIRONMENT BRAID_OPTIMIZED=$<CONFIG:Release>)
# AMQP's suites of one broker. Each connection goes to another node than the one before.
set(across_nodes ENVIRONMENT BRAID_CLUSTER=1 BRAID_AMQP_ACROSS_NODES=1)
braid_python_suite("proton across nodes" MODULES proton_test ${across_nodes})
braid_python_suite("pika declaring across nodes" MODULES pika_exchange_test pika_queue_test pika_arguments_test ${across_nodes})
braid_python_suite("pika publishing across nodes" MODULES pika_publish_test pika_consumer_test pika_bridge_test ${across_nodes})
braid_python_suite("pika policies across nodes" PACKAGES ${BRAID_CLIENTS_CACHE}/python/packages
  MODULES pika_policy_test pika_stream_test ${across_nodes})
braid_python_suite("amqp10 frames" MODULES amqp10_frames_test.Transport amqp10_transactions_test amqp10_recovery_test
  SETTINGS amqp.max_message_bytes=1MiB)
braid_python_suite("amqp10 silence" MODULES amqp10_frames_test.Silence SETTINGS amqp.heartbeat_s=1)
braid_python_suite("amqp10 conversations" MODULES amqp10_frames_test.Fuzz)
set_tests_properties("clients: python amqp10 conversations" PROPERTIES LABELS "clients;long")
foreach(language java go cpp)
  braid_client_suite("amqp10 ${language}" KIND amqp10 SETTINGS amqp.bare_addresses=true amqp.product=RabbitMQ
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/amqp10/run.sh ${BRAID_CLIENTS_CACHE}/amqp10 ${language})
endforeach()
set_tests_properties("clients: amqp10 go" PROPERTIES SKIP_RETURN_CODE 77)
braid_client_suite("amqp10 node" KIND amqp10 SETTINGS amqp.bare_addresses=true
  ENVIRONMENT "NODE_PATH=${BRAID_CLIENTS_CACHE}/amqp10/node_modules:${CMAKE_CURRENT_SOURCE_DIR}/node"
  COMMAND node --test --test-concurrency=1 --test-reporter=spec ${CMAKE_CURRENT_SOURCE_DIR}/amqp10/azure.test.js
    ${CMAKE_CURRENT_SOURCE_DIR}/amqp10/rhea.test.js)
# The same steps on Braid and on RabbitMQ, and RabbitMQ's own client for Python.
add_test(NAME "clients: rabbitmq packages"
  COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/rabbitmq/prepare.py rabbitmq --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("clients: rabbitmq packages" PROPERTIES FIXTURES_SETUP clients_rabbitmq LABELS clients TIMEOUT 1800)
braid_python_suite("rabbitmq differences" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES rabbitmq_differences_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
braid_python_suite("rabbitmq client" PACKAGES ${BRAID_CLIENTS_CACHE}/rabbitmq/packages
  MODULES rabbitmq_client_test SETTINGS amqp.product=RabbitMQ)
set_property(TEST "clients: python rabbitmq differences" "clients: python rabbitmq client"
  APPEND PROPERTY FIXTURES_REQUIRED clients_rabbitmq)
braid_python_suite("amqp10 subscriptions" MODULES amqp10_subscriptions_test SETTINGS amqp.bare_addresses=true)
# Streams, replay, long jobs, MCP, and the guide that uses them.
add_test(NAME "clients: streams packages"
  COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/streams/prepare.py streams --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("clients: streams packages" PROPERTIES FIXTURES_SETUP clients_streams LABELS clients TIMEOUT 1800)
foreach(module streams_test streams_conformance_test mqtt_replay_test long_jobs_test mcp_test ai_guide_test)
  string(REPLACE "_test" "" name ${module})
  braid_python_suite(${name} ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE} MODULES ${module}
    PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/streams/packages:${BRAID_CLIENTS_CACHE}/python/packages)
endforeach()
set_property(TEST "clients: python streams_conformance" "clients: python mcp" APPEND PROPERTY FIXTURES_REQUIRED clients_streams)
set_property(TEST "clients: python ai_guide" APPEND PROPERTY FIXTURES_REQUIRED clients_browser)
# RocketMQ. `./dev test long rocketmq` runs the clients' tests against RocketMQ's own broker too.
add_test(NAME "clients: rocketmq packages"
  COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/rocketmq/prepare.py rocketmq --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("clients: rocketmq packages" PROPERTIES FIXTURES_SETUP clients_rocketmq LABELS clients TIMEOUT 1800)
function(braid_rocketmq_suite name)
  braid_python_suite("rocketmq ${name}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE} MODULES ${ARGN})
  set_property(TEST "clients: python rocketmq ${name}" APPEND PROPERTY FIXTURES_REQUIRED clients_rocketmq)
endfunction()
braid_rocketmq_suite(java5 rocketmq_test.Java5 rocketmq_test.BinaryHeaders)
braid_rocketmq_suite(java4 rocketmq_test.Java4)
braid_rocketmq_suite(access rocketmq_broker_test.Access rocketmq_broker_test.OtherClients)
braid_rocketmq_suite(operating rocketmq_broker_test.Operating rocketmq_broker_test.Cluster)
braid_rocketmq_suite(frames rocketmq_frames_test)
braid_rocketmq_suite(matrix matrix_rocketmq_test SETTINGS listeners.rocketmq.port=0)
braid_rocketmq_suite(reference rocketmq_test.Reference)
set_property(TEST "clients: python rocketmq reference" APPEND PROPERTY LABELS long long_only)
# Links, each between brokers of its own.
set(link_packages PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages)
braid_python_suite("link records" ${link_packages} MODULES link_test.Records link_test.Clusters)
braid_python_suite("link options" ${link_packages} MODULES link_test.ThinLines link_test.Fleets link_test.LiveMessages)
braid_python_suite("link access" ${link_packages} MODULES link_access_test)
braid_python_suite("link cuts" ${link_packages} MODULES link_cuts_test)
braid_python_suite("link retained" ${link_packages} MODULES link_retained_test)
braid_python_suite("link time" ${link_packages} MODULES link_time_test)
braid_python_suite("link paths" ${link_packages} MODULES link_paths_test)
braid_python_suite("federation" ${link_packages} MODULES federation_test)
braid_python_suite("mirror transactions" ${link_packages} MODULES mirror_transactions_test)
braid_python_suite("two sites" ${link_packages} MODULES two_sites_test)
set_tests_properties("clients: python two sites" PROPERTIES TIMEOUT 1800)
# Mirrors. Apache Kafka comes with the Java clients.
braid_python_suite("mirror of Braid" ${link_packages} MODULES mirror_test.OfBraidByHttp mirror_test.OfBraidByKafka mirror_test.Logins
  ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
braid_python_suite("mirror wholeness" ${link_packages} MODULES mirror_wholeness_test
  ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
braid_python_suite("mirror logins" MODULES mirror_logins_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE}
  PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages:${BRAID_CLIENTS_CACHE}/moto/packages)
set_property(TEST "clients: python mirror logins" APPEND PROPERTY FIXTURES_REQUIRED clients_moto)  # it has botocore
braid_python_suite("mirror of Kafka" ${link_packages} MODULES mirror_test.OfApacheKafka mirror_move_test
  ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
set_property(TEST "clients: python mirror of Kafka" APPEND PROPERTY FIXTURES_REQUIRED clients_java)
set_tests_properties("clients: python mirror of Kafka" PROPERTIES TIMEOUT 1200)
# MQTT beyond the specification, on brokers of their own.
foreach(part every_client extensions admission bridge workers)
  braid_python_suite("mqtt ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES mqtt_${part}_test
    ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE} BRAID_PAHO_C_PUPPET=$<TARGET_FILE:paho_c_puppet>)
endforeach()
set_tests_properties("clients: python mqtt every_client" PROPERTIES FIXTURES_REQUIRED "clients_python;clients_node;clients_java"
  TIMEOUT 600)

# Tiering: one suite for all stores. `./dev test long tier` has the servers that are slow to bring or to start, and the figures.
function(braid_tier_suite name store)
  braid_python_suite("tier ${name}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages MODULES ${ARGN}
    ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE} BRAID_STORE=${store} BRAID_EXAMPLES=${CMAKE_BINARY_DIR}/examples)
  set_property(TEST "clients: python tier ${name}" APPEND PROPERTY FIXTURES_REQUIRED clients_${store})
endfunction()
function(braid_long_tier_suite name store)
  braid_tier_suite("${name}" ${store} ${ARGN})
  set_property(TEST "clients: python tier ${name}" APPEND PROPERTY FIXTURES_REQUIRED clients_moto)  # it has boto3
  set_tests_properties("clients: python tier ${name}" PROPERTIES LABELS "clients;long;long_only" TIMEOUT 3600)
endfunction()
foreach(store moto minio hadoop azurite)
  add_test(NAME "clients: ${store} packages"
    COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/stores/prepare.py ${store} --cache ${BRAID_CLIENTS_CACHE})
  set_tests_properties("clients: ${store} packages" PROPERTIES FIXTURES_SETUP clients_${store} LABELS long_only TIMEOUT 1800)
  braid_long_tier_suite("all of ${store}" ${store} tier_test tier_packs_test tier_recovery_test tier_trouble_test)
endforeach()
set_tests_properties("clients: moto packages" PROPERTIES LABELS clients)
braid_tier_suite(directory directory tier_test.Reading tier_test.Tidiness tier_recovery_test)
braid_tier_suite(packs directory tier_packs_test.Packing  # the rest of WithoutDisks is in "all of"
  tier_packs_test.WithoutDisks.test_no_journal_has_the_records_and_every_node_serves_them
  tier_packs_test.WithoutDisks.test_transactions_retries_and_times_are_as_on_the_disks_and_in_a_restore)
braid_tier_suite(leaving directory tier_leaving_test)
braid_tier_suite(answers directory tier_answers_test)  # it brings its own store
braid_tier_suite(cluster directory tier_cluster_test)
braid_tier_suite("shared objects" directory tier_spread_test.SharedObjects)
braid_tier_suite("moving leaders" directory tier_spread_test.MovingLeaders)
set_tests_properties("clients: python tier moving leaders" PROPERTIES LABELS "clients;long" TIMEOUT 3600)
braid_tier_suite(trouble moto tier_trouble_test tier_test.Encrypted)
braid_long_tier_suite("full disk" directory tier_disk_test)
braid_long_tier_suite("object sizes" directory tier_large_test.ObjectSizes)
braid_long_tier_suite("twenty gigabytes" directory tier_large_test.TwentyGigabytes)
braid_long_tier_suite("cold reads" minio tier_large_test.ColdReads)
set_tests_properties("clients: python tier twenty gigabytes" "clients: python tier cold reads" PROPERTIES RUN_SERIAL ON)

# Extensions, on brokers of their own.
foreach(part extensions verdicts hooks examples actors actors_cluster actor_examples supervision extension_policies)
  braid_python_suite(${part} PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES ${part}_test ENVIRONMENT BRAID_EXAMPLES=${CMAKE_BINARY_DIR}/examples)
endforeach()
set_tests_properties("clients: python hooks" PROPERTIES LABELS "clients;long")

braid_python_suite("extensions on equal nodes" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES extensions_spread_test ENVIRONMENT BRAID_EXAMPLES=${CMAKE_BINARY_DIR}/examples)

foreach(part AdminRequests ExtensionClients)
  braid_python_suite("cluster ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES cluster_shard_zero_test.${part} ENVIRONMENT BRAID_EXAMPLES=${CMAKE_BINARY_DIR}/examples)
endforeach()
set_tests_properties("clients: python cluster AdminRequests" PROPERTIES RUN_SERIAL ON)  # as for Transfers

# Connectors: the runtime, and each family with its real server. `./dev test long connect` has them away for longer.
foreach(part
    runtime management holding spread
    rules
    kafka mqtt amqp nats
    postgresql postgresql_changes mysql redis mongodb
    migration like_java exact_targets recreation
  )
  braid_python_suite("connect ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES connect_${part}_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
  set_tests_properties("clients: python connect ${part}" PROPERTIES LABELS "clients;long" TIMEOUT 1800)
endforeach()
add_test(NAME "clients: Kafka Connect packages" COMMAND ${python} -B
  ${CMAKE_CURRENT_SOURCE_DIR}/connect_reference/prepare.py connect_reference --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("clients: Kafka Connect packages"
  PROPERTIES FIXTURES_SETUP clients_connect_reference LABELS clients TIMEOUT 1800)
set_property(TEST "clients: python connect like_java" APPEND PROPERTY FIXTURES_REQUIRED clients_connect_reference)
braid_python_suite("cloud credentials" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES cloud_credentials_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
set_property(TEST "clients: python connect amqp" APPEND PROPERTY FIXTURES_REQUIRED clients_rabbitmq)
# The same against MySQL, Valkey and MongoDB themselves, which Debian does not have.
add_test(NAME "clients: databases packages"
  COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/databases/prepare.py databases --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("clients: databases packages" PROPERTIES FIXTURES_SETUP clients_databases LABELS long_only TIMEOUT 1800)
braid_python_suite("connect other databases" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES connect_mysql_test connect_redis_test connect_mongodb_test ENVIRONMENT BRAID_DATABASES=${BRAID_CLIENTS_CACHE}/databases)
set_property(TEST "clients: python connect other databases" APPEND PROPERTY FIXTURES_REQUIRED clients_databases)
set_tests_properties("clients: python connect other databases" PROPERTIES LABELS "clients;long;long_only" TIMEOUT 1800)

# The families over HTTP and files. Their largest servers, and the million messages to Parquet, are long only.
foreach(kind targets large_targets)
  add_test(NAME "clients: ${kind} packages"
    COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/targets/prepare.py ${kind} --cache ${BRAID_CLIENTS_CACHE})
  set_tests_properties("clients: ${kind} packages" PROPERTIES FIXTURES_SETUP clients_${kind} LABELS clients TIMEOUT 1800)
endforeach()
foreach(part http influx s3 files kinesis values text large)
  braid_python_suite("connect ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES connect_${part}_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
  set_property(TEST "clients: python connect ${part}" APPEND PROPERTY FIXTURES_REQUIRED clients_targets clients_moto)
  set_tests_properties("clients: python connect ${part}" PROPERTIES LABELS "clients;long" TIMEOUT 1800)
endforeach()
set_property(TEST "clients: python connect large" APPEND PROPERTY FIXTURES_REQUIRED
  clients_large_targets clients_minio clients_azurite clients_hadoop)
set_tests_properties("clients: python connect large" PROPERTIES LABELS "clients;long;long_only")
set_tests_properties("clients: large_targets packages" PROPERTIES LABELS long_only)

# Iceberg tables, read by PyIceberg, DuckDB and Iceberg's Java library.
add_test(NAME "clients: iceberg packages"
  COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/iceberg/prepare.py iceberg --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("clients: iceberg packages" PROPERTIES FIXTURES_SETUP clients_iceberg LABELS clients TIMEOUT 1800)
function(braid_iceberg_suite name)
  braid_python_suite("${name}" MODULES ${ARGN} ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE}
    PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages:${BRAID_CLIENTS_CACHE}/iceberg/packages)
  set_property(TEST "clients: python ${name}" APPEND PROPERTY FIXTURES_REQUIRED clients_iceberg clients_moto)
  set_tests_properties("clients: python ${name}" PROPERTIES LABELS "clients;long" TIMEOUT 1800)
endfunction()
braid_iceberg_suite("iceberg" connect_iceberg_test)
braid_iceberg_suite("iceberg columns" connect_iceberg_columns_test)
braid_iceberg_suite("iceberg upkeep" connect_iceberg_upkeep_test)
braid_iceberg_suite("iceberg catalogs" connect_iceberg_catalogs_test)
braid_iceberg_suite("connect sparkplug" connect_sparkplug_test)
braid_iceberg_suite("iceberg readers" connect_iceberg_readers_test.Directory connect_iceberg_readers_test.S3
  connect_iceberg_readers_test.OtherCatalog)
braid_iceberg_suite("iceberg other stores" connect_iceberg_readers_test.OtherStores)
set_property(TEST "clients: python iceberg other stores" APPEND PROPERTY FIXTURES_REQUIRED clients_azurite clients_hadoop)
set_property(TEST "clients: python iceberg other stores" APPEND PROPERTY LABELS long_only)

# The matrix of docs/protocol-mapping.md.
braid_python_suite(matrix PACKAGES ${BRAID_CLIENTS_CACHE}/python/packages MODULES matrix_test)

# Each entrance and each reader with each concern, on brokers of their own.
set(core_packages PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages)
braid_python_suite("core matrix" ${core_packages} MODULES core_matrix_test.OneNode)
braid_python_suite("core matrix on three nodes" ${core_packages} MODULES core_matrix_test.ThreeNodes)

# A single node that reaches its partitions and coordinators by encoded calls, as the nodes of a cluster do.
braid_python_suite("encoded calls" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES matrix_test paho_test pika_stream_test pika_bridge_test transactions_test shares_test
  SETTINGS kafka.group_consumer_heartbeat_interval=200ms kafka.group_share_heartbeat_interval=200ms
  ENVIRONMENT BRAID_TEST_ENCODE_CALLS=1)

# What was released keeps working.
braid_python_suite("released interface" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES released_interface_test ENVIRONMENT BRAID_EXAMPLES=${CMAKE_BINARY_DIR}/examples)
foreach(part Opening Version010 Upgrade UpgradeOf010)
  braid_python_suite("released data ${part}" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
    MODULES released_data_test.${part})
  set_tests_properties("clients: python released data ${part}" PROPERTIES RESOURCE_LOCK addresses_of_fixtures)
endforeach()
braid_python_suite(revocation PACKAGES ${CMAKE_CURRENT_SOURCE_DIR}:${BRAID_CLIENTS_CACHE}/python/packages
  MODULES revocation_test)
braid_python_suite("allow unauthenticated" PACKAGES ${CMAKE_CURRENT_SOURCE_DIR} MODULES allow_unauthenticated_test)

# The code of the quick start, and the README's first five minutes.
braid_python_suite("quick start" MODULES quick_start_test ENVIRONMENT BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE})
set_property(TEST "clients: python quick start" APPEND PROPERTY FIXTURES_REQUIRED clients_java)

# The tiers (tests/CMakeLists.txt). A quick suite may use only the packages that `./dev test` installs.
foreach(name packages paho librdkafka "pika messages" proton matrix "core matrix" "cluster Failover"
    "released interface" "released data Opening" "released data Upgrade" "released data Version010")
  set_property(TEST "clients: python ${name}" APPEND PROPERTY LABELS quick)
  set_property(TEST "clients: python ${name}" PROPERTY COST 50)
endforeach()
foreach(name "greedy clients" "greedy clients at the largest" idle "http crowd" "cluster floods" "cluster crowds"
    "connect runtime" "tls stream" "proton access" "pika policies")
  set_property(TEST "clients: python ${name}" APPEND PROPERTY LABELS timed)
endforeach()

# A module that no suite names could never fail.
file(GLOB unnamed RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/python CONFIGURE_DEPENDS python/*_test.py)
list(TRANSFORM unnamed REPLACE "\\.py$" "")
get_directory_property(named BRAID_PYTHON_MODULES)
list(REMOVE_ITEM unnamed simulation_test simulation_apart_test simulation_lasting_test simulation_links_test
  simulation_scale_test simulation_edge_test simulation_planted_test ${named})
if(unnamed)
  message(SEND_ERROR "no suite of tests/clients/CMakeLists.txt runs: ${unnamed}")
endif()

# Paho for C is compiled like our own tests.
find_library(PAHO_C paho-mqtt3c REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/paho_c/*.cpp)
add_executable(clients_paho_c ${sources})
target_precompile_headers(clients_paho_c REUSE_FROM braid_plain_test_headers)
target_link_libraries(clients_paho_c PRIVATE braid_e2e Catch2::Catch2WithMain ${PAHO_C})
add_executable(paho_c_puppet paho_c/puppet/main.cpp)
target_link_libraries(paho_c_puppet PRIVATE ${PAHO_C})
braid_catch_tests(clients_paho_c clients 300 clients)

# The test of the released interface loads these.
add_dependencies(quick_tests extension_released extension_released_rebuilt)
