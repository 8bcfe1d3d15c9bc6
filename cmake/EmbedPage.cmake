# cmake -DFILES=a;b -DOUTPUT=source -P this: the source of `page_file` (actors/admin/page.hpp).
set(source "#include \"actors/admin/page.hpp\"\n\nstd::string_view braid::page_file(std::string_view path) {\n")
foreach(path ${FILES})
  file(READ ${path} text)
  string(APPEND source "  if (path == \"${path}\") return R\"braid-page(${text})braid-page\";\n")
endforeach()
file(WRITE ${OUTPUT} "${source}  return {};\n}\n")
