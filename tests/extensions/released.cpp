// Braid, Apache-2.0.
//
// An extension as it could be written for the release 45a63ad7. It is built against the frozen header of that release,
// and once more against the current one. It calls the last function that each class had, so a function that has moved
// shows in what it answers and writes.
#include <braid/extension.hpp>

using namespace braid::ext;

namespace {

void stamp_messages(Host& host) {
  host.before_store([&host](Message& message) {
    if (message.topic() != "in/1") return Verdict::pass;
    message.set_value(std::string(message.value()) + (message.client().roles().empty() ? " by nobody" : " by a role"));
    host.after(0, [stored = message.hold()] { stored({}); });
    return Verdict::pass;
  });
  host.before_delivery([&host](Message& message) {
    if (message.topic() != "later") return Verdict::pass;
    host.after(0, [postponed = message.postpone()] {
      postponed->message().set_value("postponed");
      postponed->answer(Verdict::pass);
    });
    return Verdict::later;
  });
  host.on_connection([](Connection& connection) {
    connection.write("hello");
    connection.close();
  });
}

void answer_requests(Host& host) {
  const auto& thread = host.keep<std::shared_ptr<Thread>>(host.broker().start_thread());
  thread->hold(std::make_shared<int>());
  host.on_request([&host, &thread](const Request& request, std::function<void(Response)> respond) {
    const Decoded decoded = host.broker().decode({.topic = "in", .value = "text"}, [](const Decoded&) {});
    const TopicInfo topic = host.broker().find_topic(request.query.at("topic")).value_or(TopicInfo{});
    const Response response{.body = request.method + (request.is_of_anybody ? " by anybody: " : " by a user: ") +
                                    std::to_string(topic.partitions) +
                                    (decoded.is == Decoded::Is::plain ? " plain" : " decoded")};
    thread->run([] {}, [response, respond = std::move(respond)] { respond(response); });
  });
}

void copy_records(Shard& shard) {
  shard.follow("in", [](const Record& record, Transaction& transaction) {
    transaction.append_record({.topic = "out", .key = record.key, .value = record.value});
  });
}

}  // namespace

BRAID_EXTENSION(released, Definition& definition) {
  definition.take_requests_of_all();
  definition.on_each_loop(stamp_messages);
  definition.on_each_node(answer_requests);
  definition.at_each_shard(1, copy_records);
}
