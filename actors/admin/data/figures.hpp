// Braid, Apache-2.0.
//
// Figures of every topic, group or queue at once, for Prometheus: under our names (metrics_detail.hpp), and under those
// that dashboards of Kafka and RabbitMQ read. They are gathered when they are asked for, and cost nothing otherwise.
#pragma once

#include <string>

namespace braid {

class AdminCall;

// Tasks.
void figures_of_topics(AdminCall& call);
void figures_of_queues(AdminCall& call);
void compatible_figures(AdminCall& call);

/// Their part of docs/metrics.md.
std::string figures_reference();

}  // namespace braid
