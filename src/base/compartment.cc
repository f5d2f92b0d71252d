#include "base/compartment.h"

#include <unistd.h>

#include <exception>

#include "base/standard_numbers.h"

namespace kvorum {

namespace {

thread_local Compartment* own_compartment = nullptr;
thread_local Compartment::Owner thread_owner = Compartment::Owner::kNode;
thread_local const std::function<void()>* before_halt = nullptr;

[[noreturn]] void halt() {
  if (thread_owner == Compartment::Owner::kHost) throw Compartment::Failed();
  if (const auto* action = std::exchange(before_halt, nullptr)) (*action)();
  while (true) pause();
}

}  // namespace

Compartment* Compartment::current() {
  return own_compartment;
}

void Compartment::fail(std::string_view reason) {
  try {
    if (!failed_.exchange(true)) on_failure_(reason);
  } catch (const std::bad_alloc&) {
    // The node halts even if there is no memory left to say why.
  }
  halt();
}

Compartment::Scope::Scope(Compartment* compartment, Owner owner)
    : outer_(std::exchange(own_compartment, compartment)), outer_owner_(thread_owner) {
  if (owner == Owner::kHost) thread_owner = owner;
}

Compartment::Scope::~Scope() {
  own_compartment = outer_;
  thread_owner = outer_owner_;
}

BeforeHalt::BeforeHalt(std::function<void()> action)
    : action_(std::move(action)), outer_(std::exchange(before_halt, &action_)) {}

BeforeHalt::~BeforeHalt() {
  before_halt = outer_;
}

void halt_if_failed() {
  if (own_compartment != nullptr && own_compartment->failed()) halt();
}

void run_contained(const std::function<void()>& work) {
  if (own_compartment == nullptr) return work();
  try {
    work();
  } catch (const std::exception& error) {
    own_compartment->fail(error.what());
  }
}

std::thread start_thread(std::function<void()> work, Stack stack) {
  return thread_with(stack, [compartment = own_compartment, work = std::move(work)] {
    // jemalloc crashes if memory runs out in the first allocation of a thread.
    char* volatile first = new char;
    delete first;
    const Compartment::Scope scope(compartment);
    const StandardNumbers numbers;
    run_contained(work);
  });
}

}  // namespace kvorum
