import EventModel
import PeerProtocol
import Router
import SansIO
import Simulation
import Testing

@testable import BusFeeds

/// The reads of subscribers in another cell, against an owner's side that only has a list of events.
struct RemoteFeedTests {
    private final class ListFeed: OwnerFeed {
        private let clock: any ClockPort
        var events: [RetainedEvent] = [] { didSet { for link in order { answer(link) } } }
        private(set) var waiting: [FeedLink: (read: FeedRead, completion: FeedCompletion<FeedPage>)] = [:]
        private(set) var requests: [FeedRequest] = []
        private var order: [FeedLink] = []
        var isAllowed = true
        var retentionDays: Int?

        init(_ clock: any ClockPort) { self.clock = clock }

        func perform(_ request: FeedRequest, on link: FeedLink, completion: @escaping FeedCompletion<FeedStatus>) {
            requests.append(request)
            let head = BusPosition(epoch: 7, next: UInt64(events.count + 1))
            var status = FeedStatus(position: head, head: head)
            status.retentionDays = retentionDays
            completion(request == .detach ? .failure(FeedRefusal(.revoked, "no")) : .success(status))
        }

        func read(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>) {
            waiting[read.link] = (read, completion)
            if !order.contains(read.link) { order.append(read.link) }
            _ = clock.schedule(after: .zero, for: .node) { [self] in answer(read.link) }
        }

        func cancelRead(on link: FeedLink) { waiting[link] = nil }

        func mayHandOver(_ page: FeedPage, on link: FeedLink) -> Bool { isAllowed }

        private func answer(_ link: FeedLink) {
            guard let (read, completion) = waiting[link], read.from.next <= events.count else { return }
            waiting[link] = nil
            let page = Array(events.dropFirst(Int(read.from.next) - 1).prefix(read.events))
            let next = BusPosition(epoch: 7, next: read.from.next + UInt64(page.count))
            completion(.success(FeedPage(events: page, next: next, head: UInt64(events.count + 1))))
        }
    }

    private final class Scene {
        let peers = PeerScene()
        var lists: [Int: ListFeed] = [:]
        var routers: [Int: FeedRouter] = [:]
        var received: [Int: [RetainedEvent]] = [:]
        var refusals: [FeedRefusal] = []
        private var log: [RetainedEvent] = []

        init(isEdge: Bool = false) {
            peers.onBoot = { [unowned self] index, cell in
                let list = ListFeed(cell.router.context.clock)
                list.events = log
                (lists[index], routers[index]) = (list, FeedRouter(cell.router, local: list))
            }
            peers.addCell([PeerScene.a])
            peers.addCell([PeerScene.b], uplinkTo: isEdge ? [0] : [])
        }

        func publish(_ count: Int, bytes: Int = 10) {
            log += (0..<count).map { RemoteFeedTests.event(log.count + 1 + $0, bytes: bytes) }
            lists[0]?.events = log
        }

        /// Reads on for ever, as a subscriber does.
        func follow(_ number: Int, of account: AccountID = PeerScene.b, in cell: Int = 1) {
            let from = BusPosition(epoch: 7, next: UInt64(received[number, default: []].count + 1))
            let link = RemoteFeedTests.link(number, of: account)
            routers[cell]?.read(FeedRead(link: link, from: from, liveFrom: from, until: nil, events: 5, bytes: 1 << 20))
            {
                [unowned self] result in
                switch result {
                case .success(let page):
                    received[number, default: []] += page.events
                    follow(number, of: account, in: cell)
                case .failure(let refusal):
                    refusals.append(refusal)
                    peers.world.after(.seconds(1)) { [unowned self] in follow(number, of: account, in: cell) }
                }
            }
        }

        func hasEverything(_ number: Int) -> Bool { received[number] == log }
    }

    private static let id = String(repeating: "a", count: 25)

    private static func link(_ number: Int, of account: AccountID = PeerScene.b) -> FeedLink {
        FeedLink(
            bus: RetainedBusARN(region: "us-east-1", account: PeerScene.a, name: "orders", id: id),
            subscriber: SubscriberARN(region: "us-east-1", account: account, name: "s\(number)", id: id)
        )
    }

    private static func event(_ sequence: Int, bytes: Int = 10) -> RetainedEvent {
        let data = JSONValue.string(String(repeating: "x", count: bytes)).bytes
        return RetainedEvent(
            PublishedEntry(data: data[...], contentType: "application/json"),
            id: "e\(sequence)",
            publisher: PeerScene.a,
            sequence: UInt64(sequence),
            time: Timestamp(milliseconds: 1_000)
        )
    }

    private static let attachment = FeedAttachment(
        author: Subscription(
            account: PeerScene.b,
            principal: "arn:aws:iam::\(PeerScene.b):root",
            session: "",
            organization: nil
        ),
        filter: FeedFilter(data: #"{"a":[1]}"#, systemMetadata: #"{"b":["é"]}"#),
        targetARN: "arn:aws:sqs:us-east-1:\(PeerScene.b):q",
        isOrdered: true,
        isRunning: false
    )

    @Test(arguments: [false, true]) func subscribersGetEachEventOnceAndInOrder(isEdge: Bool) {
        let scene = Scene(isEdge: isEdge)
        scene.publish(23)
        for number in 0..<20 { scene.follow(number) }
        for pause in [0, 1, 40, 200] {
            scene.peers.run(.seconds(pause))
            scene.publish(7)
            scene.peers.run(.seconds(2))
            #expect((0..<20).allSatisfy(scene.hasEverything))
        }
        #expect(scene.refusals == [])
    }

    @Test(arguments: [false, true]) func theRetentionIsToldUnlessTheOwnersCellLacksTheMethod(isOld: Bool) throws {
        let scene = Scene()
        scene.lists[0]?.retentionDays = 7
        if isOld {
            scene.peers.cell(0).router.calls.register(RequestCall.Method.withRetention.rawValue) { $1(.unsupported) }
        }
        var result: Result<FeedStatus, FeedRefusal>?
        scene.routers[1]?.perform(.attach(Self.attachment, .point(.latest)), on: Self.link(1)) { result = $0 }
        scene.peers.run(.seconds(5))
        #expect(try #require(result).get().retentionDays == (isOld ? nil : 7))
        #expect(scene.lists[0]?.requests.count == 1)
    }

    @Test func theLargestEventsArrive() {
        let scene = Scene()
        for number in 0..<2 { scene.follow(number) }
        for _ in 0..<3 {
            scene.publish(1, bytes: 1_400_000)
            scene.peers.run(.seconds(5))
        }
        #expect((0..<2).allSatisfy(scene.hasEverything) && scene.refusals == [])
    }

    @Test func aBodyCrossesTheLinkOnceForAllSubscribers() {
        let scene = Scene()
        let clock = scene.peers.cell(0).router.context.clock
        let list = ListFeed(clock)
        list.events = (1...5).map { Self.event($0) }
        let session = ServedSession(id: 1, reads: LocalReads(list), clock: clock)
        let scope = AccountScope(isEverything: true)
        var replies: [SessionReply] = []
        // The second half asks after the first has its events.
        for numbers in [0..<50, 50..<100] {
            let orders = numbers.map { number in
                let (link, from) = (Self.link(number), BusPosition(epoch: 7, next: 1))
                let read = FeedRead(link: link, from: from, liveFrom: from, until: nil, events: 5, bytes: 1 << 20)
                return SessionCall.Order(ticket: UInt64(number), link: link, read: read)
            }
            session.ask(orders) { _ in nil }
            scene.peers.run(.milliseconds(10))
            session.collect(within: scope, waits: true) { replies.append($0) }
        }
        #expect(replies.map(\.outcomes.count) == [50, 50])
        #expect(replies.map(\.events.count) == [5, 0])
    }

    @Test func readsGoOnAfterACrashOfTheOwnersNode() {
        let scene = Scene()
        for number in 0..<3 { scene.follow(number) }
        scene.publish(8)
        scene.peers.run(.seconds(1))
        scene.peers.crash(0)
        scene.peers.run(.seconds(20))
        scene.peers.restart(0)
        scene.publish(8)
        scene.peers.run(.seconds(60))
        #expect((0..<3).allSatisfy(scene.hasEverything))
        #expect(scene.refusals.allSatisfy { $0.code == .unavailable })
    }

    @Test func theOwnerForgetsTheReadsOfANodeThatIsGone() {
        let scene = Scene()
        for number in 0..<3 { scene.follow(number) }
        scene.peers.run(.seconds(1))
        scene.routers[1]?.cancelRead(on: Self.link(0))
        scene.peers.run(.seconds(1))
        #expect(scene.lists[0]?.waiting.count == 2)
        scene.peers.crash(1)
        scene.peers.run(.seconds(300))
        #expect(scene.lists[0]?.waiting.count == 0)
    }

    @Test func aCellReadsOnlyForTheAccountsOfItsCertificate() {
        let scene = Scene()
        scene.publish(3)
        scene.follow(0, of: PeerScene.c)
        var result: Result<FeedStatus, FeedRefusal>?
        scene.routers[1]?.perform(.seek(.horizon), on: Self.link(0, of: PeerScene.c)) { result = $0 }
        scene.peers.run(.seconds(3))
        #expect(scene.received[0] == nil && scene.refusals.first == .uncovered(PeerScene.c))
        #expect(throws: FeedRefusal.self) { try result?.get() }
        #expect(scene.lists[0]?.requests == [])
    }

    @Test func aPageLeavesOnlyWhileItIsAllowed() {
        let scene = Scene()
        scene.follow(0)
        scene.peers.run(.milliseconds(300))
        scene.publish(1)
        scene.lists[0]?.isAllowed = false
        scene.peers.run(.milliseconds(100))
        #expect(scene.received[0] == nil)
        scene.lists[0]?.isAllowed = true
        scene.peers.run(.seconds(1))
        #expect(scene.hasEverything(0))
    }

    @Test func aCellReadsForNoAccountThatTheOwnersCellHosts() {
        let scene = Scene()
        scene.peers.renew(1, for: [PeerScene.a, PeerScene.b])
        scene.publish(1)
        scene.follow(0, of: PeerScene.a)
        var result: Result<FeedStatus, FeedRefusal>?
        scene.routers[1]?.perform(.seek(.horizon), on: Self.link(0, of: PeerScene.a)) { result = $0 }
        scene.peers.run(.seconds(3))
        #expect(scene.received[0] == nil && scene.refusals.first?.message.contains("hosts account") == true)
        #expect(throws: FeedRefusal.self) { try result?.get() }
        #expect(scene.lists[0]?.requests == [])
    }

    @Test func aNodeThatLosesItsReadIsTold() {
        let scene = Scene()
        scene.peers.addCell([PeerScene.c])
        scene.peers.renew(2, for: [PeerScene.b, PeerScene.c])
        scene.follow(0, in: 1)
        scene.peers.run(.milliseconds(300))
        scene.follow(0, in: 2)
        scene.peers.run(.milliseconds(300))
        #expect(scene.refusals.map(\.code) == [.unavailable])
        scene.routers[1]?.cancelRead(on: Self.link(0))
        scene.publish(1)
        scene.peers.run(.milliseconds(300))
        #expect(scene.hasEverything(0))
    }

    @Test func requestsAndRefusalsCrossUnchanged() {
        let scene = Scene()
        let position = BusPosition(epoch: 1_800_000_000_000, next: 300)
        let requests: [FeedRequest] = [
            .attach(Self.attachment, .point(.time(Timestamp(milliseconds: 5)))),
            .attach(Self.attachment, .position(position)),
            .seek(.horizon), .seek(.latest), .report(position), .detach,
        ]
        var results: [Result<FeedStatus, FeedRefusal>] = []
        for request in requests {
            scene.routers[1]?.perform(request, on: Self.link(0)) { results.append($0) }
            scene.peers.run(.seconds(1))
        }
        let head = BusPosition(epoch: 7, next: 1)
        #expect(scene.lists[0]?.requests == requests)
        #expect(results.first == .success(FeedStatus(position: head, head: head)))
        #expect(results.last == .failure(FeedRefusal(.revoked, "no")))
    }

    @Test func damagedCallsAreRefusedOrDecodedWithoutACrash() {
        let gap = FeedGap(sequences: 1..<4, before: Timestamp(milliseconds: 9))
        let frame = FeedPage(events: [], next: BusPosition(epoch: 1, next: 5), head: 9, gap: gap, isLast: true)
        let outcomes = [
            SessionReply.Outcome(ticket: 1, result: .success(SessionReply.Page(frame: frame, events: [0]))),
            SessionReply.Outcome(ticket: 2, result: .failure(FeedRefusal(.key, "disabled"))),
        ]
        let reply = SessionReply(events: [Self.event(4)], outcomes: outcomes, firstKept: 1)
        let read = FeedRead(
            link: Self.link(1),
            from: frame.next,
            liveFrom: BusPosition(epoch: 2, next: 3),
            until: gap.before,
            events: 2,
            bytes: 9
        )
        let place = OrganizationPlace(id: "o-1", paths: ["o-1/r-1/"])
        let order = SessionCall.Order(ticket: 1, link: read.link, read: read, organization: place)
        let call = SessionCall(session: 1, asks: 2, collects: 3, orders: [order])
        let request = RequestCall(link: read.link, request: .attach(Self.attachment, .point(.horizon)))
        #expect(SessionReply.decode(reply.encoded) == reply && SessionCall.decode(call.encoded) == call)
        var generator = SeededGenerator(seed: 1)
        for original in [reply.encoded, call.encoded, request.encoded] {
            for length in original.indices {
                var bytes = original
                bytes[length] = UInt8(truncatingIfNeeded: generator.next())
                _ = (SessionReply.decode(bytes), SessionCall.decode(bytes), RequestCall.decode(bytes))
                let cut = Array(original.prefix(length))
                #expect(SessionReply.decode(cut) == nil && RequestCall.decode(cut) == nil)
            }
        }
    }
}
