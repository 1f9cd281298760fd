import EventModel
import PeerProtocol
import SansIO
import Testing

@testable import Cluster

/// What the requests to a cell contain if it accepts frames that carry a body once.
@Suite struct CopyGroupingTests {
    private func queue(isGrouping: Bool = true, _ adjust: (inout BatchLimits) -> Void = { _ in }) -> FairQueue<
        ForwardEntry
    > {
        var limits = ForwarderSettings(trustDomain: "example.com").batches
        adjust(&limits)
        var queue = FairQueue<ForwardEntry>(limits)
        if isGrouping { queue.grouping = { CopyGrouping.group($0, requestBytes: $1, mostBodies: $2) } }
        return queue
    }

    private func add(
        _ events: some Sequence<UInt64>,
        target: UInt64,
        bytes: Int = 1_200,
        of account: AccountID = PeerAccounts.one,
        to queue: inout FairQueue<ForwardEntry>
    ) {
        let claims = ForwardEntry(
            id: DeliveryID(event: 0, target: 0),
            sourceAccount: account,
            principal: "arn:aws:iam::\(200_000_000_000 + target):role/subscription-billing",
            rule: "arn:aws:events:us-east-1:\(account):rule/central/billing-\(target)",
            bus: "arn:aws:events:us-east-1:\(200_000_000_000 + target):event-bus/subscription-billing",
            hops: ["arn:aws:events:us-east-1:\(account):event-bus/central"],
            envelope: []
        )
        for event in events {
            let body = [UInt8](repeating: UInt8(truncatingIfNeeded: event), count: bytes)
            let entry = ForwardEntry(
                id: DeliveryID(event: event, target: target),
                like: claims,
                traceHeader: "",
                content: body[...]
            )
            _ = queue.add(entry, of: account, bytes: entry.size)
        }
    }

    private func requests(_ queue: inout FairQueue<ForwardEntry>, upTo most: Int = .max) -> [[ForwardEntry]] {
        var requests: [[ForwardEntry]] = []
        while queue.count > 0 { requests.append(queue.take(upTo: most)) }
        #expect(queue.bytes == 0 && queue.active == 0)
        return requests
    }

    private func wireBytes(_ entries: [ForwardEntry]) -> Int {
        let frame = ForwardFrame.encode(entries, origin: 1)
        return (SharedFrame.encode(frame, of: entries) ?? frame).count
    }

    @Test(arguments: [10, 100] as [UInt64]) func aCopyTakesATenthOfItsSize(events: UInt64) {
        var queue = queue()
        for target in 1...100 as ClosedRange<UInt64> { add(1...events, target: target, to: &queue) }
        let requests = requests(&queue)
        #expect(requests.map(wireBytes).reduce(0, +) < 150 * 100 * Int(events))
        #expect(requests.allSatisfy { $0.count <= 256 && wireBytes($0) <= 64 << 10 })
    }

    @Test func withoutGroupingTheRequestsStayAsTheyWere() {
        var queue = queue(isGrouping: false)
        for target in 1...10 as ClosedRange<UInt64> { add(1...10, target: target, bytes: 100, to: &queue) }
        #expect(requests(&queue).map(\.count) == [64, 36])
    }

    @Test func itemsThatWereGroupedShareNothingOnceTheReceiverHasChanged() {
        var queue = queue()
        for target in 1...100 as ClosedRange<UInt64> { add(1...10, target: target, to: &queue) }
        #expect(queue.take().count == 256)
        queue.grouping = nil
        #expect(requests(&queue).allSatisfy { ForwardFrame.encode($0, origin: 1).count <= 64 << 10 })
    }

    @Test func theSmallRequestsOfASlowLinkShareToo() {
        var queue = queue()
        for target in 1...8 as ClosedRange<UInt64> { add(1...100, target: target, to: &queue) }
        let sizes = requests(&queue, upTo: 8 << 10).map(wireBytes)
        #expect(sizes.allSatisfy { $0 <= 8 << 10 } && sizes.reduce(0, +) < 600 * 800)
    }

    @Test func aLargeEventTakesItsCopiesAlongWithinTheSizeOfAFrame() {
        var queue = queue { $0.maximumItems = 1 }
        for target in 1...20 as ClosedRange<UInt64> { add(1...2, target: target, bytes: 250_000, to: &queue) }
        let requests = requests(&queue)
        #expect(requests.map(\.count) == [12, 8, 12, 8])
        #expect(requests.allSatisfy { Set($0.map(\.id.event)).count == 1 })
    }

    @Test func aBroadcastHoldsUpAnotherAccountByOneTurn() {
        var queue = queue()
        for target in 1...100 as ClosedRange<UInt64> { add(1...100, target: target, to: &queue) }
        add([1_000], target: 1_000, of: PeerAccounts.two, to: &queue)
        let place = requests(&queue).firstIndex { $0.contains { $0.sourceAccount == PeerAccounts.two } }
        #expect(place == 1)
    }

    @Test(arguments: 1...30 as ClosedRange<UInt64>) func eachTargetKeepsItsOrderAndNothingIsLost(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var queue = queue()
        var added: [UInt64: [UInt64]] = [:]
        var taken: [ForwardEntry] = []
        for _ in 0..<60 {
            let target = UInt64.random(in: 1...6, using: &random)
            var events = (1...50 as ClosedRange<UInt64>).filter { _ in Bool.random(using: &random) }
            if seed % 2 == 0 { events.shuffle(using: &random) }
            add(events, target: target, of: target % 3 == 0 ? PeerAccounts.two : PeerAccounts.one, to: &queue)
            added[target, default: []] += events
            if Bool.random(using: &random) { taken += queue.take(upTo: Int.random(in: 1...(64 << 10), using: &random)) }
        }
        taken += requests(&queue).joined()
        #expect(Dictionary(grouping: taken, by: \.id.target).mapValues { $0.map(\.id.event) } == added)
    }

    @Test func evictionTakesTheLastEntryOfATarget() {
        var queue = queue { $0.maximumWaitingItems = 600 }
        for target in 1...6 as ClosedRange<UInt64> { add(1...100, target: target, to: &queue) }
        var taken = queue.take()
        add(1...300, target: 9, of: PeerAccounts.two, to: &queue)
        taken += requests(&queue).joined()
        #expect(taken.count { $0.id.target == 9 } == 300)
        for events in Dictionary(grouping: taken, by: \.id.target).values.map({ $0.map(\.id.event) }) {
            #expect(events == Array(1...UInt64(events.count)))
        }
    }
}
