# `make` builds the extension, `make test` tries it in a simulated cluster and in a real broker.
BRAID ?= @BRAID@
BRAID_INCLUDE ?= @INCLUDE@
CXXFLAGS ?= -O2 -g -Wall -Wextra

my_extension.so: my_extension.cpp
	$(CXX) -std=c++20 -shared -fPIC -I$(BRAID_INCLUDE) $(CXXFLAGS) -o $@ $< $(LDLIBS)

test: my_extension.so
	BRAID=$(BRAID) python3 -B -m unittest -v test_my_extension

.PHONY: test
