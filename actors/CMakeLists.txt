# The rooms within this one, bottom up (README.md). Each sees itself and what it stands on, and nothing else.
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)

braid_inner_room(core HEADERS caf DEPENDS model config codecs persistence runtime cluster LIBRARIES ${RE2})
braid_inner_room(tls HEADERS caf DEPENDS core)

braid_headers(log "actors/log/services.hpp" "runtime/log.hpp" "runtime/pinned.hpp")
braid_inner_room(log HEADERS log DEPENDS core)
braid_inner_room(relay HEADERS log DEPENDS log)
braid_inner_room(metrics HEADERS log DEPENDS log)
braid_inner_room(groups HEADERS log DEPENDS log)
braid_inner_room(transactions HEADERS log DEPENDS groups)
braid_inner_room(registry HEADERS log DEPENDS log schemas)
braid_inner_room(queues HEADERS log DEPENDS log)
braid_inner_room(routing HEADERS log DEPENDS queues)
braid_inner_room(sessions HEADERS log DEPENDS routing metrics)
braid_inner_room(vhosts HEADERS log DEPENDS routing LIBRARIES PkgConfig::PCRE2)
braid_inner_room(topic_bridge HEADERS log DEPENDS vhosts)

braid_inner_room(mqtt_bridge HEADERS log DEPENDS routing)
braid_inner_room(door HEADERS log DEPENDS log security)
braid_inner_room(member HEADERS log DEPENDS door tls)
braid_headers(access "actors/access/services.hpp" "runtime/connection_actor.hpp" "runtime/log.hpp")
braid_inner_room(access HEADERS access DEPENDS door transactions sessions vhosts)

braid_inner_room(mqtt HEADERS access DEPENDS access)
braid_inner_room(kafka HEADERS access DEPENDS access)
braid_inner_room(amqp HEADERS access DEPENDS access)
braid_inner_room(amqp10 HEADERS access DEPENDS access)
braid_inner_room(admin HEADERS access DEPENDS access registry tls)
target_link_libraries(braid_admin PRIVATE braid_page)
# No message of a client passes it: optimizing it further only costs the build its time.
target_compile_options(braid_admin PRIVATE $<$<CONFIG:Release>:-O1>)
braid_inner_room(node HEADERS access DEPENDS mqtt kafka amqp amqp10 admin member relay topic_bridge mqtt_bridge)

add_library(braid_actors ALIAS braid_node)
