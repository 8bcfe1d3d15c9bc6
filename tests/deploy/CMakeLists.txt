# What is in deploy/: dashboards and alerts against a real Prometheus, the packages, and how they are built.
set(environment PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/tests/clients/python)
braid_client_suite("dashboards and alerts" ENVIRONMENT ${environment}
  SETTINGS "tier.stores=[{name: cold, kind: directory, url: ${CMAKE_CURRENT_BINARY_DIR}}]" tier.upload_interval=300ms
    storage.retention_check_interval=100ms
  COMMAND /usr/bin/python3 -m unittest -v monitoring_test)

add_test(NAME "deploy: the build" COMMAND /usr/bin/python3 -m unittest -v compiler_cache_test build_test)
set_tests_properties("deploy: the build" PROPERTIES LABELS quick ENVIRONMENT "${environment};CXX=${CMAKE_CXX_COMPILER}")

add_test(NAME "deploy: unique type names" COMMAND /usr/bin/python3 -m unittest -v unique_types_test)
set_tests_properties("deploy: unique type names" PROPERTIES LABELS quick ENVIRONMENT "${environment}")

add_test(NAME "deploy: the dev script" COMMAND /usr/bin/python3 -m unittest -v dev_script_test)
set_tests_properties("deploy: the dev script" PROPERTIES LABELS quick
  ENVIRONMENT "${environment};BRAID_BUILD=${CMAKE_BINARY_DIR}")

add_test(NAME "deploy: the linters" COMMAND /usr/bin/python3 -m unittest -v lint_test)
set_tests_properties("deploy: the linters" PROPERTIES ENVIRONMENT "${environment}")

# `./dev test long packages` also fetches a fresh Debian 12 and installs into it.
if(CMAKE_BUILD_TYPE STREQUAL "Release")
  add_test(NAME "deploy: packages" COMMAND /usr/bin/python3 -m unittest -v packages_test)
  set_tests_properties("deploy: packages" PROPERTIES LABELS long TIMEOUT 900
    ENVIRONMENT "${environment};BRAID_BINARY=$<TARGET_FILE:braid>")
endif()

# The Helm chart and the operator, against a control plane that the test starts in a network namespace of its own.
add_test(NAME "deploy: kubernetes packages"
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/prepare.py kubernetes --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("deploy: kubernetes packages" PROPERTIES FIXTURES_SETUP kubernetes SKIP_RETURN_CODE 77 TIMEOUT 1800)
add_test(NAME "deploy: kubernetes" COMMAND /usr/bin/python3 -B -m unittest -v -f kubernetes_test
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes)
set(kubernetes_environment BRAID_BINARY=$<TARGET_FILE:braid> BRAID_CLIENTS_CACHE=${BRAID_CLIENTS_CACHE}
  PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/clients/python:${BRAID_CLIENTS_CACHE}/python/packages)
set_tests_properties("deploy: kubernetes" PROPERTIES FIXTURES_REQUIRED "kubernetes;clients_python" PROCESSORS 2
  TIMEOUT 1200 SKIP_REGULAR_EXPRESSION "OK \\(skipped=1\\)" ENVIRONMENT "${kubernetes_environment}")
