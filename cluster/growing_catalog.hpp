// Braid, Apache-2.0.
//
// The backend of a node that is alone until somebody asks it for a join token. Then its store is closed between two
// batches, and a replica opens the same file; clients see no more than a change that takes a little longer.
#pragma once

#include <utility>

#include "cluster/catalog_backend.hpp"

namespace braid {

class GrowingCatalog final : public CatalogBackend, public std::enable_shared_from_this<GrowingCatalog> {
 public:
  GrowingCatalog(std::shared_ptr<CatalogBackend> alone, std::shared_ptr<CatalogBackend> grown)
      : alone_(std::move(alone)), grown_(std::move(grown)) {}

  /// Once. `closed` when the file is free; later batches go to the other backend.
  void give_way(std::function<void()> closed) {
    has_grown_ = true;
    closed_ = std::move(closed);
    if (!is_applying_) close_store();
  }

  void open(Publish publish) override {
    alone_->open(publish);
    grown_->open(std::move(publish));
  }
  void apply(std::vector<Bytes> commands, Answer answer) override {
    if (has_grown_) return grown_->apply(std::move(commands), std::move(answer));
    is_applying_ = true;
    alone_->apply(std::move(commands), [self = shared_from_this(), answer](std::vector<ApplyResult> results) {
      self->is_applying_ = false;
      if (self->has_grown_) self->close_store();
      answer(std::move(results));
    });
  }
  void await_all_nodes(Answer answer) override { (has_grown_ ? grown_ : alone_)->await_all_nodes(std::move(answer)); }
  void close(std::function<void()> closed) override { (has_grown_ ? grown_ : alone_)->close(std::move(closed)); }

 private:
  void close_store() { alone_->close(std::exchange(closed_, nullptr)); }

  const std::shared_ptr<CatalogBackend> alone_, grown_;
  std::function<void()> closed_;
  bool has_grown_ = false, is_applying_ = false;
};

}  // namespace braid
