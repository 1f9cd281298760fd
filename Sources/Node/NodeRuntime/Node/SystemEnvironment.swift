import AWSWire
import AccountMigration
import Accounting
import AdminAPI
import Assembly
import Brokers
import Cluster
import Compression
import EmbeddedStore
import Enrollment
import EventModel
import Functions
import Glibc
import HTTPTargets
import Logging
import NIOCore
import NodeCluster
import NodeSettings
import NodeSupport
import Replication
import Router
import SansIO
import Schedules
import ServiceKit
import Sessions
import SigV4
import StorePorts
import TLS

/// The clock, randomness, disk and network of a real node.
final class SystemEnvironment: NodeEnvironment {
    let clock: any ClockPort
    let zones: any TimeZones = SystemTimeZones()
    let seed: UInt64 = .random(in: .min ... .max)
    let secrets: any RandomNumberGenerator = SystemRandomNumberGenerator()
    let cipher: any CipherPort = OpenSSLCipher()
    let compressor: (any CompressionPort)? = ZstdCompressor()
    let gunzip: Gunzip = { GzipDecoder.content(of: $0, upTo: $1) }
    let digest: any SigV4Digest = OpenSSLDigest()
    let side: any SidePort
    let codeInspector: CodeInspector
    let memoryGauge: (any MemoryGauge)?
    let identities: (any IdentityKeeper)?
    let network: (any PeerNetwork)?
    let calls: OutboundCalls
    /// Nil if the configuration names no collector.
    let spans: SpanExporter?
    let notices: RouterLog
    let historyFiles: NodeHistory?
    /// These know the other cells. They are made from the assembled node, and so after its environment.
    weak var cluster: ClusterNode?
    weak var fleet: FleetNode?
    private let disk: EmbeddedStore
    private let board: CellBoard?

    init(
        _ configuration: NodeConfiguration,
        clock: any ClockPort,
        store: EmbeddedStore,
        history: NodeHistory?,
        network: (any PeerNetwork)?,
        identities: MovingIdentities?,
        board: CellBoard?,
        eventLoop: any EventLoop,
        log: Logger
    ) {
        (self.clock, disk, historyFiles) = (clock, store, history)
        (self.network, self.identities, self.board) = (network, identities, board)
        side = OwnedSideWork(SideWork(eventLoop: eventLoop), clock: clock)
        codeInspector = .beside(side)
        memoryGauge = ProcessMemory(limitBytes: configuration.memory.totalBytes)
        calls = OutboundCalls(configuration, shard: eventLoop, clock: clock, log: log)
        notices = RouterLog(log: log, clock: SteadyClock(clock))
        guard let traces = configuration.traces, let client = calls.clients?.configured else {
            spans = nil
            return
        }
        spans = SpanExporter(
            traces.request,
            SpanResource(service: traces.service, cell: configuration.cell, node: configuration.node),
            client: client,
            clock: SteadyClock(clock),
            side: SideWork(eventLoop: eventLoop),
            log: log
        )
    }

    var store: any StorePort { disk }
    var history: (any HistoryPort)? { historyFiles }
    var clients: TargetClients? { calls.clients }
    var brokerNetwork: any BrokerNetwork { calls.brokers }
    var issuers: any WebIdentityPort { calls.issuers }
    var unfitCause: String? { board?.deliveryProblem?.rawValue }
    var tracer: Tracer? {
        spans.map { spans in Tracer(seed: .random(in: .min ... .max), time: Self.nanoseconds) { spans.take($0) } }
    }

    func notice(_ notice: RouterNotice) { notices.write(notice) }
    func report(corruption: StoreError) { disk.report(corruption) }
    func encryptHistory(with key: BlockCipher) { historyFiles?.encrypt(with: key) }

    func describeCell(hosting account: AccountID) -> [String] {
        (fleet?.lines(on: account) ?? []) + (cluster?.lines(on: account) ?? [])
    }

    func node(ofCell name: String) -> Result<PeerNode, MoveFault> {
        cluster?.node(ofCell: name) ?? .failure(MoveFault("no cell \(name) is known"))
    }

    func isGone(cell name: String) -> Bool { cluster?.isGone(cell: name) == true }

    func makeSealer(key: [UInt8]) -> (any SecretSealer)? {
        (try? SealingKey(hexadecimal: Hexadecimal.text(key))).map(ConnectionSealer.init)
    }

    /// Since 1970.
    private static func nanoseconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
