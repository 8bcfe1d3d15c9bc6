braid_room(cluster HEADERS caf DEPENDS model config persistence runtime)

include(wire/schema.cmake)
braid_use_cluster_schema(braid_cluster)
