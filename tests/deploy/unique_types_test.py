# Braid, Apache-2.0.
"""No two files define a type of the same name. The linker would silently give both the inline functions of one."""

import collections
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
OTHER_PROGRAMS = ("bench", "build", "examples", "tests")
# The formatter begins every definition outside a class in the first column.
OPENING = re.compile(r"(?:inline )?namespace ([\w:]*) ?\{$")
DEFINITION = re.compile(r"(?:class|struct|union|enum class|enum) (?:\[\[\w+\]\] )?([\w:]+)(?: final)?(?: \{| :|$)")


def types_in(text):
    namespaces = []
    for line in text.splitlines():
        if opening := OPENING.match(line):
            namespaces.append(opening[1])
        elif line.startswith("}  // namespace"):
            namespaces.pop()
        elif (definition := DEFINITION.match(line)) and all(namespaces):
            yield "::".join([*namespaces, definition[1]])


class UniqueTypes(unittest.TestCase):
    def test_only_types_that_other_files_can_see_are_counted(self):
        text = "namespace a::b {\nclass Later;\nnamespace {\nstruct Own {};\n}  // namespace\nclass Seen : Base {\n};\n"
        self.assertEqual(list(types_in(text)), ["a::b::Seen"])

    def test_each_type_of_the_broker_is_defined_in_one_file(self):
        files = collections.defaultdict(set)
        for folder in (it for it in ROOT.iterdir() if it.name not in OTHER_PROGRAMS and not it.name.startswith(".")):
            for path in folder.rglob("*.[ch]pp"):
                for name in types_in(path.read_text()):
                    files[name].add(str(path.relative_to(ROOT)))
        self.assertGreater(len(files), 1000)
        self.assertEqual({name: paths for name, paths in files.items() if len(paths) > 1}, {})
