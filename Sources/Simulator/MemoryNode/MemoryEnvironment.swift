import AWSWire
import AccountMigration
import Accounting
import Assembly
import Authorization
import Brokers
import Cluster
import EventModel
import Functions
import HTTPTargets
import MQTT
import MemoryPorts
import Router
import SansIO
import Schedules
import ServiceKit
import Sessions
import SigV4
import StorePorts

/// The environment of a node in the simulator or a test: repeatable from a seed, and without sockets or files. Replace a port before
/// the node is assembled.
package struct MemoryEnvironment: NodeEnvironment {
    package let clock: any ClockPort
    package let seed: UInt64
    package let store: any StorePort
    package var zones: any TimeZones = OnlyUTC()
    package var secrets: any RandomNumberGenerator
    package var cipher: any CipherPort
    package var compressor: (any CompressionPort)?
    package var gunzip: Gunzip = { _, _ in nil }
    package var digest: any SigV4Digest = WeakDigest()
    package var side: any SidePort = InlineWork()
    package var codeInspector: CodeInspector = CodeInspector(side: InlineWork(), digest: WeakDigest()) { _ in nil }
    package var history: (any HistoryPort)?
    package var tracer: Tracer?
    package var memoryGauge: (any MemoryGauge)?
    package var identities: (any IdentityKeeper)?
    package var clients: TargetClients?
    package var brokers: (any BrokerPort)?
    package var issuers: any WebIdentityPort = NoIssuers()
    package var network: (any PeerNetwork)?
    /// The nodes of other cells, by the name of the cell.
    package var cells: (String) -> PeerNode? = { _ in nil }
    /// Whether a cell is retired, by its name with or without the authority.
    package var goneCells: (String) -> Bool = { _ in false }
    package var cellDescription: (AccountID) -> [String] = { _ in [] }
    package var fitness: () -> String? = { nil }
    package var onNotice: (RouterNotice) -> Void = { _ in }

    package init(clock: any ClockPort, store: any StorePort, seed: UInt64) {
        (self.clock, self.store, self.seed) = (clock, store, seed)
        (secrets, cipher) = (SeededGenerator(seed: seed ^ 1 << 62), MemoryCipher(seed: seed ^ 1 << 61))
    }

    package var brokerNetwork: any BrokerNetwork { MemoryBrokerNetwork(port: brokers, clock: clock) }
    package var unfitCause: String? { fitness() }
    package func notice(_ notice: RouterNotice) { onNotice(notice) }
    package func describeCell(hosting account: AccountID) -> [String] { cellDescription(account) }
    package func isGone(cell name: String) -> Bool { goneCells(name) }
    package func makeSealer(key: [UInt8]) -> (any SecretSealer)? { Sealer(cipher: cipher, key: key) }
    /// A history in memory stays in plaintext.
    package func encryptHistory(with key: BlockCipher) {}
    package func report(corruption: StoreError) { onNotice(.storeFailed(corruption)) }

    package func node(ofCell name: String) -> Result<PeerNode, MoveFault> {
        cells(name).map { .success($0) } ?? .failure(MoveFault("no cell \(name) is known"))
    }

    private final class Sealer: SecretSealer {
        private let cipher: any CipherPort
        private let key: [UInt8]

        init(cipher: any CipherPort, key: [UInt8]) { (self.cipher, self.key) = (cipher, key) }

        func seal(_ secret: String, of owner: String) -> String? {
            cipher.seal(Array(secret.utf8), key: key, associated: Array(owner.utf8)).map { Base64.encode($0) }
        }

        func open(_ sealed: String, of owner: String) -> String? {
            Base64.decode(Array(sealed.utf8).span).flatMap { cipher.open($0, key: key, associated: Array(owner.utf8)) }
                .map { String(decoding: $0, as: UTF8.self) }
        }
    }

    private final class NoIssuers: WebIdentityPort {
        func fetch(
            _ request: HTTPClientRequest,
            settings: IssuerSettings?,
            permit: NetworkPermit?,
            completion: @escaping (Result<HTTPResponse, HTTPClientFailure>) -> Void
        ) {
            completion(.failure(HTTPClientFailure(.handshake, "no issuer is simulated")))
        }

        func readSecret(in file: String, completion: @escaping (Result<String, any Error>) -> Void) {
            completion(.failure(HTTPClientFailure(.handshake, "no file is simulated")))
        }

        func isSigned(_ token: WebToken, with key: WebKey) -> Bool { false }
    }
}
