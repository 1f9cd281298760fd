import Assembly
import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import Archiving
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// A ``RouterScene`` with the archive `orders` of the default bus, and a rule that sends events of the source `shop` to the
/// queue `q`. The archive is filled directly.
final class ReplayScene {
    let scene: RouterScene
    var replays: Replays { scene.parts.replays }

    /// 12:00 on 15 January 2026; the clock begins at 12:34:56.
    static let noon = Timestamp(milliseconds: 1_768_478_400_000)
    static let archive = ArchiveAddress(region: "us-east-1", account: RouterScene.a, name: "orders")

    init(settings: RouterSettings = RouterSettings()) {
        scene = RouterScene(settings: settings)
        scene.createQueue("q")
        putRule("r", to: "q")
        scene.parts.archives.createArchive(Self.archive, of: scene.bus(), ArchiveChange()) { _ in }
        scene.shard.run()
    }

    func putRule(_ name: String, to queue: String, on bus: BusAddress? = nil) {
        let arn = "arn:aws:sqs:us-east-1:\((bus ?? scene.bus()).account):\(queue)"
        scene.putRule(name, pattern: #"{"source":["shop"]}"#, on: bus ?? scene.bus(), targets: [(arn, [:])])
    }

    /// An event whose detail has the number `n`.
    static func event(_ number: Int, second: Int, source: String = "shop", padding: Int = 0) -> [UInt8] {
        var generator = SeededGenerator(seed: UInt64(number))
        let envelope = EventEnvelope(
            id: EventID.make(using: &generator),
            detailType: "T",
            source: source,
            account: RouterScene.a,
            time: noon + .seconds(second),
            region: "us-east-1",
            resources: []
        )
        let detail = #"{"n":\#(number),"padding":"\#(String(repeating: "x", count: padding))"}"#
        guard let bytes = try? envelope.bytes(detail: Array(detail.utf8)) else { preconditionFailure("an object") }
        return bytes
    }

    func fill(_ events: [[UInt8]]) {
        var outcome: Result<Int, ArchiveCatalog.ImportFault>?
        scene.parts.archives.importEvents(events.map { $0[...] }, firstLine: 1, into: Self.archive) { outcome = $0 }
        scene.shard.run()
        #expect(outcome == .success(events.count))
    }

    /// Fills the archive with an event for each of these seconds after noon, whose numbers are these seconds.
    func fill(seconds: [Int]) { fill(seconds.map { Self.event($0, second: $0) }) }

    func address(_ name: String) -> ReplayAddress {
        ReplayAddress(region: "us-east-1", account: RouterScene.a, name: name)
    }

    /// Starts a replay of some seconds after noon.
    @discardableResult
    func start(
        _ name: String = "again",
        _ seconds: Range<Int> = 0..<3_600,
        _ change: (inout ReplayRequest) -> Void = { _ in }
    ) -> Result<Replay, CatalogError>? {
        var request = ReplayRequest(
            archive: Self.archive,
            from: Self.noon + .seconds(seconds.lowerBound),
            before: Self.noon + .seconds(seconds.upperBound),
            bus: scene.bus()
        )
        change(&request)
        var outcome: Result<Replay, CatalogError>?
        replays.start(request, at: address(name)) { outcome = $0 }
        return outcome
    }

    /// Runs a replay to its end, and returns it.
    @discardableResult
    func replay(
        _ name: String = "again",
        _ seconds: Range<Int> = 0..<3_600,
        _ change: (inout ReplayRequest) -> Void = { _ in }
    ) throws -> Replay {
        start(name, seconds, change)
        scene.shard.advance(by: .seconds(60))
        return try #require(replays[address(name)])
    }

    /// The events that a queue has, parsed.
    func received(_ queue: String = "q", of account: AccountID = RouterScene.a) throws -> [JSONObject] {
        try scene.bodies(queue, of: account).map { try #require(try JSONValue(parsing: $0).object) }
    }

    func numbers(_ queue: String = "q", of account: AccountID = RouterScene.a) throws -> [Int] {
        try received(queue, of: account).compactMap { $0["detail"]?.object?["n"]?.integer }.sorted()
    }
}
