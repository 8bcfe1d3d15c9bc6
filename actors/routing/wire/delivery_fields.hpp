// Braid, Apache-2.0.
//
// The fields of messages and subscriptions, which are part of more than one frame.
#pragma once

#include "actors/log/calls/fields.hpp"
#include "actors/routing/offer.hpp"

namespace braid::calls {

BRAID_FIELDS(Publication, &S::topic, &S::payload, &S::properties, &S::expiry_interval_s, &S::published, &S::qos,
             &S::retain, &S::publisher, &S::name, &S::record_key);
BRAID_FIELDS(Delivery, &S::publication, &S::qos, &S::retain, &S::subscription_identifiers, &S::share);
BRAID_FIELDS(SubscribeOptions, &S::qos, &S::no_local, &S::retain_as_published, &S::subscription_identifier);
BRAID_FIELDS(Subscribed, &S::existed, &S::refused);
BRAID_FIELDS(Unsubscribed, &S::existed);
BRAID_FIELDS(Redispatch, &S::share, &S::to_connected, &S::deliveries);
BRAID_FIELDS(Redispatched, &S::taken);
BRAID_FIELDS(OfferDeliveries, &S::deliveries, &S::can_wait, &S::number);
BRAID_FIELDS(DeliveriesTaken, &S::error, &S::refused);
BRAID_FIELDS(RetainedCursor, &S::keeper, &S::sequence);
BRAID_FIELDS(FindRetained, &S::filter, &S::position, &S::limit, &S::names, &S::wants_marks, &S::changed_since,
             &S::source);
BRAID_FIELDS(RetainedFound, &S::position, &S::messages, &S::more, &S::marks, &S::cursor, &S::has_gap);

}  // namespace braid::calls
