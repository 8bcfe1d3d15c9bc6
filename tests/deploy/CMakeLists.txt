# What is in deploy/: dashboards and alerts against a real Prometheus, the packages, and how they are built.
set(environment PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/tests/clients/python)
braid_client_suite("dashboards and alerts" ENVIRONMENT ${environment}
  SETTINGS "tier.stores=[{name: unused, kind: directory, url: /nonexistent}]"
  COMMAND /usr/bin/python3 -m unittest -v monitoring_test)

add_test(NAME "deploy: the compiler's cache" COMMAND /usr/bin/python3 -m unittest -v compiler_cache_test)
set_tests_properties("deploy: the compiler's cache" PROPERTIES LABELS quick ENVIRONMENT "${environment}")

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
