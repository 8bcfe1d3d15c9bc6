# braid_embed_extension_template(variable)
#
# Sets the variable to a source that defines `extension_template` (apps/braid/extension_template.hpp).
function(braid_embed_extension_template variable)
  file(GLOB files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/examples/new/*)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
  set(rows "")
  foreach(path ${files})
    get_filename_component(name ${path} NAME)
    file(READ ${path} text)
    string(APPEND rows "      {\"${name}\", R\"braid-file(${text})braid-file\"},\n")
  endforeach()
  set(${variable} ${CMAKE_CURRENT_BINARY_DIR}/extension_template.cpp PARENT_SCOPE)
  file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/extension_template.cpp @ONLY CONTENT [[
#include "apps/braid/extension_template.hpp"

std::span<const braid::cli::TemplateFile> braid::cli::extension_template() {
  static constexpr TemplateFile files[] = {
@rows@  };
  return files;
}
]])
endfunction()
