// Braid, Apache-2.0.
//
// The shape of requests that change users or rules: a list of results, each of which succeeds or fails alone.
#pragma once

#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

/// `edit(accounts, results)` runs on another thread. When it is denied or cannot be stored, every result says so.
template <class Response, class Place, class Edit>
void change_accounts(Session& session, const Call& call, std::vector<Place> Response::*field, std::vector<Place> blank,
                     Edit edit) {
  const auto results = std::make_shared<std::vector<Place>>(std::move(blank));
  const auto respond = [&session, call, field, results](ErrorCode error) {
    respond_with(session, call, SIZE_MAX, [field, results, error] {
      Response response;
      response.*field = std::move(*results);
      if (error != ErrorCode::none)
        for (Place& place : response.*field) place.error_code = error;
      return response;
    });
  };
  const bool allowed = session.access().change_accounts(
      [results, edit = std::move(edit),
       first = std::optional<std::vector<Place>>()](security::Accounts& accounts) mutable -> Outcome<std::string> {
        if (first)
          *results = *first;
        else
          first = *results;
        edit(accounts, *results);
        return ok;
      },
      session.guard([respond](Errc error, const std::string&) { respond(to_error_code(error)); }));
  if (!allowed) respond(ErrorCode::cluster_authorization_failed);
}

}  // namespace braid::kafka
