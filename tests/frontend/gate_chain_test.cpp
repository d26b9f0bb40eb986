#include "frontend/requests/gate_chain.hpp"

#include <gtest/gtest.h>

#include <string>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

// Gives the verdict that the test has set, and records its calls.
template <char Name, CallKinds Guards>
struct TracingGate : HoldReason {
  static constexpr CallKinds kGuards = Guards;

  explicit TracingGate(std::string& shared_trace) : trace(shared_trace) {}

  Verdict admit(const ClientCall& /*call*/) {
    trace += std::string{Name} + "? ";
    return verdict;
  }
  void note_outcome(const ClientCall& /*call*/, Verdict outcome) {
    trace += std::string{Name} + (outcome.is_done() ? ":done " : ":held ");
  }
  bool is_released() const override { return verdict.passes(); }

  std::string& trace;
  Verdict verdict = Verdict::pass();
};

struct ChainOfGates : testing::Test {
  using A = TracingGate<'a', calls::kAll>;
  using B = TracingGate<'b', calls::kData | calls::kExec>;
  using C = TracingGate<'c', calls::kAll>;

  template <CallKinds Kind>
  Verdict offer(Verdict of_execution = Verdict::done()) {
    trace.clear();
    ClientCall call;
    return chain.run<Kind>(call, [&] {
      trace += "execute ";
      return of_execution;
    });
  }

  std::string trace;
  B b{trace};
  GateChain<A, B&, C> chain{A(trace), b, C(trace)};
};

TEST_F(ChainOfGates, AllPass_AreAskedInOrderAndToldInReverse) {
  EXPECT_TRUE(offer<calls::kData>().is_done());
  EXPECT_EQ(trace, "a? b? c? execute c:done b:done a:done ");
}

TEST_F(ChainOfGates, GateGuardsOtherKinds_IsSkipped) {
  EXPECT_TRUE(offer<calls::kWatch>().is_done());
  EXPECT_EQ(trace, "a? c? execute c:done a:done ");
}

TEST_F(ChainOfGates, GateHolds_NextAttemptStartsAtTheFirstGate) {
  b.verdict = Verdict::hold(b);
  EXPECT_EQ(offer<calls::kExec>().reason(), &chain.get<B>());
  EXPECT_EQ(trace, "a? b? a:held ");
  b.verdict = Verdict::pass();
  EXPECT_TRUE(offer<calls::kExec>().is_done());
  EXPECT_EQ(trace, "a? b? c? execute c:done b:done a:done ");
}

TEST_F(ChainOfGates, GateRefuses_CallIsNotExecuted) {
  chain.get<C>().verdict = Verdict::done();
  EXPECT_TRUE(offer<calls::kData>().is_done());
  EXPECT_EQ(trace, "a? b? c? b:done a:done ");
}

TEST_F(ChainOfGates, ExecutionHolds_AllGatesAreTold) {
  EXPECT_EQ(offer<calls::kData>(Verdict::hold(b)).reason(), &b);
  EXPECT_EQ(trace, "a? b? c? execute c:held b:held a:held ");
}

TEST(HeldCommand, WakeIsEarlyOrForAnotherGate_StaysHeld) {
  Client client;
  client.send("CLIENT PAUSE 1000\r\nSET a 1\r\n");
  const Instant end = Instant() + std::chrono::seconds(1);
  client.connection->wake<PauseGate>(Instant());
  client.connection->wake<ElectionGate>(end);
  EXPECT_TRUE(client.node.submitted.empty());
  client.connection->wake<PauseGate>(end);
  EXPECT_EQ(client.node.submitted.size(), 1U);
}

}  // namespace
}  // namespace holdfast::frontend
