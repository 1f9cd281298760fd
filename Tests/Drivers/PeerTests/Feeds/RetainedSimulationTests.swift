import EventModel
import Queues
import SansIO
import TestSupport
import Testing

@testable import Simulation

struct RetainedSimulationTests {
    /// In these, the owner withdraws the permission of a FIFO subscriber during its rewind.
    private static let keptSeeds: Set<UInt64> = [886, 1_819]

    @Test(arguments: keptSeeds.union(TestScale.seeds(2, long: 2_000)).sorted())
    func eachSubscriberGetsExactlyItsEvents(seed: UInt64) {
        let options = SimulationOptions.retainedBus(
            seed: seed,
            nodes: 3,
            duration: .seconds(900),
            faults: FaultKind.ofEveryWorkload
        )
        let report = SimulationRun(options) { Scenario.retainedBus(in: $0, nodes: 3) }.run()
        #expect(report.violations.isEmpty, "seed \(seed): \(report.violations)")
        #expect(report.figures["arrived", default: 0] > 20 && report.figures["subscribers", default: 0] >= 5)
    }

    @Test func theCheckerFindsEachKindOfFault() {
        let (checker, world) = (RetainedChecker(), World(seed: 1))
        var generator = SeededGenerator(seed: 1)
        func publish(kind: Int = 0, isSecret: Bool = false) -> Int {
            let number = checker.willPublish(RetainedChecker.Event(kind: kind, group: 0, isSecret: isSecret))
            checker.acknowledged(number)
            return number
        }
        func faults(ofArrival number: Int) -> String {
            let body =
                #"{"SystemMetadata":{"aws:SequenceNumber":"\#(number + 1)"},"Data":{"detail":{"number":\#(number)}}}"#
            checker.saw(Array(body.utf8), as: MessageID(using: &generator), by: 0)
            return checker.violations(at: world).joined()
        }
        let early = publish()
        let terms = RetainedChecker.Terms(
            account: PeerScene.a,
            kind: 0,
            isOrdered: true,
            startsInThePast: false,
            maySeeSecrets: false
        )
        checker.subscribed(checker.willSubscribe(terms))
        #expect(faults(ofArrival: early).hasSuffix("before its start"))
        #expect(faults(ofArrival: publish(kind: 1)).hasSuffix("or a Deny"))
        #expect(faults(ofArrival: publish(isSecret: true)).hasSuffix("or a Deny"))
        let (first, second) = (publish(), publish())
        #expect(faults(ofArrival: second) == "")
        #expect(checker.violationsOnceSettled(at: world).joined().contains("lacks 1 events"))
        #expect(faults(ofArrival: first).hasSuffix("out of order"))
        #expect(faults(ofArrival: second).hasSuffix("too often"))
        checker.stopped(0, by: .revoked, at: .zero)
        #expect(faults(ofArrival: publish()).hasSuffix("revoked"))
    }
}
