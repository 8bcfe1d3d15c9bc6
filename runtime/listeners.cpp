// Braid, Apache-2.0.
#include "runtime/listeners.hpp"

template class braid::Listeners<>;
