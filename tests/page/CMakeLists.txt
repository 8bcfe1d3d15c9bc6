# The page in Debian's Chromium, against the real binary. `./dev test long page` adds 100,000 topics and queues, and a cluster.
add_test(NAME "page: packages"
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/prepare.py browser --cache ${BRAID_CLIENTS_CACHE})
set_tests_properties("page: packages" PROPERTIES FIXTURES_SETUP clients_browser TIMEOUT 600)

set(modules ${BRAID_CLIENTS_CACHE}/browser/node_modules:${BRAID_CLIENTS_CACHE}/node/node_modules)
braid_client_suite(page SETTINGS security.authentication=required security.admin_password=correct-horse
  "extensions=[connect,rules]" history.interval=1s
  ENVIRONMENT NODE_PATH=${modules}:${CMAKE_SOURCE_DIR}/tests/clients/node
  COMMAND node --test --test-reporter=spec ${CMAKE_CURRENT_SOURCE_DIR}/page.test.js)
set_tests_properties("clients: page" PROPERTIES FIXTURES_REQUIRED "clients_node;clients_browser" LABELS "clients;long"
  TIMEOUT 1200)
