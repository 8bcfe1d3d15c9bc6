// Braid, Apache-2.0.
//
// The messages of the admin port at their gate (actors/hooks/gate.hpp). Without hooks all of these go on at once.
#pragma once

#include "actors/access/hooked_forms.hpp"
#include "actors/admin/call/call.hpp"
#include "actors/hooks/read.hpp"

namespace braid {

/// `passed` stores it as it is then, and pays. Else the call is answered: with `dropped`, or with the refusal.
void judge_publish(AdminCall& call, const HookedMessage::Parts& parts, AdminResponse dropped,
                   std::function<void(const HookedMessage&)> passed);
/// Goes on when hooks have released the answer; when they have failed, that is answered.
void after_holds(AdminCall& call, AdminAgent::Then then);

// When a message cannot be judged these answer so. Else `then` runs, when their messages are what the reader gets.

/// `parts(i)` shows one of so many, and `take(i, judged)` takes its fate.
void judge_deliveries(AdminCall& call, std::size_t count, std::function<HookedMessage::Parts(std::size_t)> parts,
                      std::function<void(std::size_t, const HookedMessage&)> take, AdminAgent::Then then);
/// Of one message each; one that is withheld keeps its place, and has no records.
void judge_runs(AdminCall& call, std::string queue, std::shared_ptr<std::vector<MessageRun>> runs,
                AdminAgent::Then then);
void judge_batches(AdminCall& call, HookedRead::Terms terms, std::shared_ptr<std::vector<Bytes>> batches,
                   AdminAgent::Then then);

}  // namespace braid
