find_library(PROTOBUF protobuf REQUIRED)
find_library(RE2 re2 REQUIRED)
braid_room(schemas DEPENDS model config security)
target_link_libraries(braid_schemas PRIVATE ${PROTOBUF} ${RE2})
