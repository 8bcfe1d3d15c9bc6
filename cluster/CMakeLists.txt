braid_room(cluster DEPENDS model config persistence runtime)
braid_use_caf_headers(cluster)

include(wire/schema.cmake)
braid_use_cluster_schema(braid_cluster)
