import AccessPolicy
import Assembly
import Authorization
import Backups
import BusFeeds
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RetainedBuses

/// A node with a retained bus, and subscribers that a test moves by hand. JSON is written with single quotes.
final class FeedScene {
    final class Client {
        let link: FeedLink
        var attachment: FeedAttachment
        var position = BusPosition(epoch: 0, next: 0)
        var liveFrom = BusPosition(epoch: 0, next: 0)
        var until: Timestamp?
        var events = 1_000
        /// The result of its latest read; nil while that waits.
        var result: Result<FeedPage, FeedRefusal>?

        init(_ link: FeedLink, _ attachment: FeedAttachment) { (self.link, self.attachment) = (link, attachment) }

        var page: FeedPage? { try? result?.get() }
        var refusal: FeedRefusal.Code? { result?.refusal }
    }

    /// Counts and delays the operations of the store.
    final class Disk {
        private(set) var operations = 0
        var latency = Duration.zero

        func schedule(on clock: VirtualShard) -> (@escaping () -> Void) -> Void {
            { [self] finish in
                operations += 1
                if latency == .zero {
                    clock.post(finish)
                } else {
                    _ = clock.schedule(after: latency, for: .node, finish)
                }
            }
        }
    }

    private final class Nowhere: AccountPlaces {
        func place(of account: AccountID) -> AccountPlace { .outside }
    }

    static let (owner, team, stranger) = (id("111122223333"), id("444455556666"), id("777788889999"))
    /// Another cell hosts it.
    static let remote = id("999999999999")
    static let grant =
        "{'Effect':'Allow','Principal':{'AWS':['\(team)','\(remote)']},'Action':'events:CreateSubscriber','Resource':'*'}"

    let clock = VirtualShard()
    let disk = Disk()
    private(set) var store: MemoryStore
    private(set) var node: AssembledNode
    let bus: RetainedBusARN
    /// The durable writes so far, and the store after the latest.
    private(set) var writes = 0
    private(set) var image: MemoryStore.Image?
    private var generator = SeededGenerator(seed: 1)
    private let places = Nowhere()

    private static func id(_ text: String) -> AccountID {
        guard let id = AccountID(text) else { preconditionFailure() }
        return id
    }

    static func json(_ text: String) -> String { text.replacing("'", with: "\"") }

    init(retentionDays: Int? = nil) throws {
        store = MemoryStore(schedule: disk.schedule(on: clock))
        node = Self.assemble(clock, store, seed: 1)
        var record = node.retainedBuses.newBus(named: "orders", of: Self.owner, region: "us-east-1")
        record.retentionDays = retentionDays
        bus = record.arn
        try start()
        _ = try wait { node.retainedBuses.create(record, completion: $0) }.get()
        try setPolicy(Self.grant)
    }

    private static func assemble(_ clock: VirtualShard, _ store: MemoryStore, seed: UInt64) -> AssembledNode {
        let environment = MemoryEnvironment(clock: clock, store: store, seed: seed)
        return AssembledNode(hosting: [owner, team, stranger], AssemblySettings(), in: environment)
    }

    private func start() throws {
        store.replicate = { [unowned self] image, done in
            (self.image, writes) = (image, writes + 1)
            clock.post(done)
        }
        _ = try wait { node.start(completion: $0) }.get()
        clock.advance(by: .milliseconds(10))
    }

    var readers: BusReaders { node.busReaders }
    var log: BusLog { get throws { try #require(node.retainedBuses.log(of: bus)) } }

    func wait<Value>(_ operation: (@escaping (Value) -> Void) -> Void) throws -> Value {
        var result: Value?
        operation { result = $0 }
        clock.run()
        for _ in 0..<100 where result == nil { clock.advance(by: .milliseconds(10)) }
        return try #require(result)
    }

    func restart() throws {
        clock.crash()
        store.crash()
        node = Self.assemble(clock, store, seed: generator.next())
        try start()
    }

    /// Returns to an earlier state of the store, as a restore does.
    func restore(_ earlier: MemoryStore.Image?) throws {
        clock.crash()
        let rules = RestoreRules(services: StoredTable.ofServices, reader: nil) { _ in [Self.owner, Self.team] }
        let latest = try rules.latestState(of: store)
        store = MemoryStore(earlier, schedule: disk.schedule(on: clock))
        _ = try rules.carry(latest, into: store)
        var origins = StoreOrigins()
        origins.add(generator.next(), from: store.nextSequence())
        try store.overwrite([ConfigurationChange(key: StoreOrigins.key, value: origins.row)])
        node = Self.assemble(clock, store, seed: generator.next())
        try start()
    }

    func setPolicy(_ statements: String...) throws {
        let text = Self.json("{'Version':'2012-10-17','Statement':[\(statements.joined(separator: ","))]}")
        _ = try wait { node.retainedBuses.setPolicy(statements.isEmpty ? nil : text, of: bus, completion: $0) }.get()
    }

    /// Puts guardrails in force, each of one Deny with these fields.
    func enforce(_ denials: String..., on account: AccountID) {
        let guardrails = denials.enumerated().map { index, fields in
            let document = Self.json("{'Version':'2012-10-17','Statement':[{'Effect':'Deny',\(fields)}]}")
            return Guardrail(name: "g\(index)", attachments: [.account(account)], document: document)
        }
        node.router.decider.enforce(GuardrailSet(guardrails), places: places)
        clock.run()
    }

    static func entry(_ data: String, source: String? = nil, metadata: JSONObject = [:]) -> PublishedEntry {
        var entry = PublishedEntry(data: Array(json(data).utf8)[...], contentType: "application/json")
        entry.kind = source.map { ($0, "t") }
        entry.metadata = metadata
        return entry
    }

    func publish(_ entries: [PublishedEntry]) throws {
        let buses = node.retainedBuses
        _ = try wait { buses.publish(entries, to: bus, by: Self.owner, contentBased: false, completion: $0) }.get()
    }

    /// Publishes an event `{"n":…}` for each number.
    func publish(_ numbers: some Sequence<Int>) throws { try publish(numbers.map { Self.entry("{'n':\($0)}") }) }

    func publish(sources: String...) throws { try publish(sources.map { Self.entry("{}", source: $0) }) }

    /// A subscriber that has not attached.
    func client(of account: AccountID = team, data: String? = nil, metadata: String? = nil, system: String? = nil)
        -> Client
    {
        let arn = SubscriberARN(region: "us-east-1", account: account, name: "s", using: &generator)
        let author = Subscription(
            account: account,
            principal: "arn:aws:iam::\(account):root",
            session: "",
            organization: nil
        )
        let filter = FeedFilter(
            data: data.map(Self.json),
            metadata: metadata.map(Self.json),
            systemMetadata: system.map(Self.json)
        )
        let attachment = FeedAttachment(
            author: author,
            filter: filter,
            targetARN: "q",
            isOrdered: false,
            isRunning: true
        )
        return Client(FeedLink(bus: bus, subscriber: arn), attachment)
    }

    func perform(_ request: FeedRequest, by client: Client) throws -> Result<FeedStatus, FeedRefusal> {
        try wait { readers.perform(request, on: client.link, completion: $0) }
    }

    @discardableResult
    func attach(_ client: Client, at start: FeedStart = .point(.latest)) throws -> Client {
        client.position = try perform(.attach(client.attachment, start), by: client).get().position
        return client
    }

    func refusal(toAttach client: Client) throws -> FeedRefusal.Code? {
        try perform(.attach(client.attachment, .point(.latest)), by: client).refusal
    }

    /// Begins a read, and runs what is ready.
    func read(_ client: Client, through feed: (any BusFeed)? = nil) {
        client.result = nil
        let read = FeedRead(
            link: client.link,
            from: client.position,
            liveFrom: client.liveFrom,
            until: client.until,
            events: client.events,
            bytes: 1 << 20
        )
        (feed ?? readers).read(read) { [weak client] result in
            #expect(client?.result == nil, "a read ends once")
            client?.result = result
            if case .success(let page) = result { client?.position = page.next }
        }
        clock.run()
    }

    /// Reads until a read waits, is refused or is the last, and returns the sequences.
    func drain(_ client: Client, through feed: (any BusFeed)? = nil) -> [UInt64] {
        var sequences: [UInt64] = []
        repeat {
            read(client, through: feed)
            sequences += client.page?.events.map(\.sequence) ?? []
        } while client.page?.isLast == false
        return sequences
    }

    func hold(isShortOfSpace: Bool = false) -> UInt64? { node.retainedBuses.hold(bus, isShortOfSpace) }

    func revoke(_ client: Client) throws {
        try wait { readers.revoke(client.link.subscriber, owner: Self.owner, completion: $0) }.get()
    }

    /// Lets days pass while the node is down, and the retention act.
    func skip(days: Int) throws {
        clock.advance(by: .seconds(61))
        clock.crash()
        clock.advance(by: .seconds(days * 86_400))
        try restart()
        node.retainedBuses.reviewRetention(of: bus)
        clock.advance(by: .seconds(1))
    }
}

extension Result where Failure == FeedRefusal {
    var refusal: FeedRefusal.Code? { if case .failure(let refusal) = self { refusal.code } else { nil } }
}
