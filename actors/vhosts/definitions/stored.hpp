// Braid, Apache-2.0.
//
// Definitions as the catalog keeps them (persistence/catalog/definitions.hpp): keys and values as bytes. A queue is not
// among them, since its host keeps it. Texts have their length in front, so no name can be taken for another.
#pragma once

#include <optional>
#include <string_view>

#include "actors/queues/amqp_names.hpp"
#include "actors/vhosts/definitions/interface.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid::amqp {

/// The names are clean and the arguments in order (in_order) where they are part of a key.
DefinitionEdit store(const DefineVhost& vhost);
DefinitionEdit store(const DefineExchange& exchange);
DefinitionEdit store(const DefineBinding& binding);
DefinitionEdit store(const DefinePolicy& policy);
/// The same key without a value.
DefinitionEdit forget(DefinitionEdit stored);

/// Nothing for what none of the above has written.
std::optional<DefinitionChange> load(const Definition& stored);

/// The note that a stream's topic is to go. It has the form of a binding in no virtual host: every version's catalog
/// takes that, and an older keeper forgets it without a word.
DefinitionEdit store_topic_end(const TopicKey& topic);
std::optional<TopicKey> load_topic_end(const Definition& stored);

}  // namespace braid::amqp
