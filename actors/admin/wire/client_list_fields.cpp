// Braid, Apache-2.0.
//
// The fields of the calls in call/client_lists.hpp and call/amqp_clients.hpp. They are compiled apart from the files
// that make other calls.
#include "actors/admin/call/amqp_clients.hpp"
#include "actors/log/calls/fields.hpp"

namespace braid::calls {

BRAID_FIELDS(PageWish, &S::after, &S::limit, &S::search, &S::prefix);
BRAID_CALL_FIELDS(ListClients, &S::page, &S::protocol, &S::only_slow, &S::slow_first, &S::id, &S::kicks);
BRAID_FIELDS(ClientFacts::Channel, &S::number, &S::prefetch, &S::prefetch_all, &S::consumers, &S::unacknowledged,
             &S::confirms, &S::transactional, &S::unconfirmed);
BRAID_FIELDS(ClientFacts::Consumer, &S::tag, &S::queue, &S::channel, &S::prefetch, &S::acknowledges, &S::exclusive,
             &S::timeout_ms, &S::may_wait);
BRAID_FIELDS(ClientFacts::Sender, &S::link, &S::address, &S::credit);
BRAID_FIELDS(ClientFacts, &S::connected_ms, &S::client_id, &S::software, &S::user, &S::tenant, &S::vhost, &S::peer_ip,
             &S::peer_port, &S::encrypted, &S::unsent_bytes, &S::keep_alive_s, &S::subscriptions, &S::waiting,
             &S::in_flight, &S::dropped, &S::channel_count, &S::consumer_count, &S::late_ms, &S::has_session,
             &S::filters, &S::consumers, &S::senders, &S::local_ip, &S::local_port, &S::properties, &S::channels);
BRAID_FIELDS(ListedClient, &S::key, &S::id, &S::protocol, &S::version, &S::facts);
BRAID_CALL_FIELDS(ClientsListed, &S::clients, &S::total, &S::has_more);

BRAID_FIELDS(ClientCursor, &S::loop, &S::actor);
BRAID_CALL_FIELDS(ListAmqpClients, &S::from, &S::with_details);
BRAID_CALL_FIELDS(AmqpClientsListed, &S::clients, &S::next);

}  // namespace braid::calls
