# The rooms within this one, bottom up (README.md). Each sees itself and what it stands on, and nothing else.
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)

braid_inner_room(core HEADERS caf DEPENDS model config codecs persistence runtime cluster LIBRARIES ${RE2})
braid_inner_room(tls HEADERS caf DEPENDS core)
braid_inner_room(hooks HEADERS caf DEPENDS core interface)

braid_headers(log "actors/log/services.hpp" "runtime/log.hpp" "runtime/pinned.hpp")
braid_inner_room(log HEADERS log DEPENDS hooks)
braid_inner_room(relay HEADERS log DEPENDS log)
braid_inner_room(metrics HEADERS log DEPENDS log)
braid_inner_room(groups HEADERS log DEPENDS log)
braid_inner_room(transactions HEADERS log DEPENDS groups)
braid_inner_room(tier HEADERS log DEPENDS groups objects)
target_compile_options(braid_tier PRIVATE $<$<CONFIG:Release>:-O1>)  # it handles megabytes, not messages
braid_inner_room(registry HEADERS log DEPENDS log schemas)
target_compile_options(braid_registry PRIVATE $<$<CONFIG:Release>:-O1>)  # the time goes into schemas/
braid_inner_room(queues HEADERS log DEPENDS log)
braid_inner_room(routing HEADERS log DEPENDS queues)
braid_inner_room(sessions HEADERS log DEPENDS routing metrics)
braid_inner_room(vhosts HEADERS log DEPENDS routing LIBRARIES PkgConfig::PCRE2)
braid_inner_room(topic_bridge HEADERS log DEPENDS vhosts registry)

braid_inner_room(mqtt_bridge HEADERS log DEPENDS sessions)
braid_inner_room(door HEADERS log DEPENDS log security)
braid_inner_room(member HEADERS log DEPENDS door tls objects)
braid_headers(access "actors/access/services.hpp" "runtime/connection_actor.hpp" "runtime/log.hpp")
braid_inner_room(access HEADERS access DEPENDS door transactions sessions vhosts)

braid_inner_room(mqtt HEADERS access DEPENDS access)
braid_inner_room(kafka HEADERS access DEPENDS access)
braid_inner_room(amqp HEADERS access DEPENDS access)
braid_inner_room(amqp10 HEADERS access DEPENDS access)
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET lua5.4-c++)  # its errors are exceptions, so destructors run
braid_room(lua FOLDER actors/lua DEPENDS interface config)
target_link_libraries(braid_lua PRIVATE PkgConfig::LUA)
braid_inner_room(extensions HEADERS access DEPENDS registry access lua LIBRARIES ${CMAKE_DL_LIBS})
target_compile_options(braid_extensions PRIVATE $<$<CONFIG:Release>:-O1>)
braid_inner_room(admin HEADERS access DEPENDS access registry tier tls)
target_link_libraries(braid_admin PRIVATE braid_page)
# No message of a client passes it: optimizing it further only costs the build its time.
target_compile_options(braid_admin PRIVATE $<$<CONFIG:Release>:-O1>)
braid_inner_room(node HEADERS access DEPENDS mqtt kafka amqp amqp10 admin extensions member relay topic_bridge mqtt_bridge)
braid_inner_room(simulation HEADERS access DEPENDS node)
target_compile_options(braid_simulation PRIVATE $<$<CONFIG:Release>:-O1>)

add_library(braid_actors ALIAS braid_node)
