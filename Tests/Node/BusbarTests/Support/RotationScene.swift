import MemoryPorts
import NodeSettings
import SansIO
import StorePorts
import Synchronization
import TLS
import Testing

/// A cell whose members rotate secrets on a virtual shard. Disks, links and the issuer are models.
final class RotationScene {
    final class Disk: SecretsPort {
        struct State {
            var stored = HeldSecrets()
            var tokens = [RotationScene.firstToken]
            var roots = ""
            var lists = ""
            var isFull = false
            var keys = 0
        }

        let name: String
        let authorities: [Secret]
        let state = Mutex(State())

        init(_ name: String, authorities: [Secret]) {
            self.name = name
            self.authorities = authorities
        }

        var stored: HeldSecrets { state.withLock { $0.stored } }
        var accepted: [String] { state.withLock { $0.stored.tokens(for: $0.tokens) } }
        var rootKey: String { stored.present(for: RotationScene.firstKey).key }

        func load() -> HeldSecrets { stored }

        func save(_ secrets: HeldSecrets) throws {
            try state.withLock {
                if $0.isFull { throw JoinFailure("the disk is full") }
                $0.stored = try #require(HeldSecrets(json: secrets.jsonBytes))
            }
        }

        func inventory() -> SecretInventory {
            var inventory = SecretInventory()
            inventory.entries =
                state.withLock { $0.tokens }.map { .init(Secret(.adminToken, key: $0), user: "admin") }
                + ([RotationScene.firstKey] + authorities).map { .init($0) }
            return inventory
        }

        func configured(_ kind: Secret.Kind) -> Secret? {
            ([RotationScene.firstKey] + authorities).first { $0.kind == kind }
        }

        func apply(_ edit: TrustEdit) throws {
            try state.withLock {
                $0.roots = try edit.roots(editing: $0.roots, certificates: OpenSSLCertificates()) ?? $0.roots
                $0.lists = try edit.lists(editing: $0.lists, certificates: OpenSSLCertificates()) ?? $0.lists
            }
        }

        func makeRootKey() -> String {
            state.withLock {
                $0.keys += 1
                return "\(name)-\($0.keys)"
            }
        }
    }

    final class Links: PeerLinkPort {
        unowned let scene: RotationScene
        let from: Int

        init(_ scene: RotationScene, from: Int) {
            self.scene = scene
            self.from = from
        }

        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {
            let (scene, to) = (scene, Int(peer.endpoint.port))
            let anybody = CertificateIdentity(uris: [], dnsNames: [])
            let deliver = { (result: Result<PeerReply, PeerLinkError>) in
                _ = scene.shard.startTimer(after: .milliseconds(10)) {
                    if scene.links[self.from] === self { completion(result) }
                }
            }
            _ = scene.shard.startTimer(after: .milliseconds(10)) {
                guard let keeper = scene.keepers[to] else {
                    return deliver(.failure(PeerLinkError(.unreachable, "it is down")))
                }
                keeper.answer(body) {
                    scene.responses += $0.body
                    deliver(.success(PeerReply(status: $0.status, body: $0.body, identity: anybody)))
                }
            }
        }

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            Issue.record("secrets need no channel")
        }
    }

    static let firstToken = String(repeating: "0", count: 32)
    static let firstKey = Secret(.rootKey, key: "first")

    let shard = VirtualShard()
    let store: MemoryStore
    let disks: [Disk]
    var keepers: [Int: SecretKeeper] = [:]
    var links: [Int: Links] = [:]
    var leader = 0
    var rotator: SecretRotator?
    var issuer: (any RotatedIssuer)?
    /// The root key that opens the store.
    var wrappedBy = firstKey.key
    var responses: [UInt8] = []
    /// The members that each one knows of.
    var lists: [[Int]] = Array(repeating: [0, 1, 2], count: 3)

    init(authorities: [Secret] = []) {
        store = MemoryStore(schedule: shard.post)
        disks = (0..<3).map { Disk("m\($0)", authorities: authorities) }
        for index in 0..<3 { start(index) }
        lead(0)
        shard.advance(by: .seconds(1))
    }

    func start(_ index: Int) {
        let own = Links(self, from: index)
        links[index] = own
        keepers[index] = SecretKeeper(
            name: "m\(index)",
            files: disks[index],
            cell: .init(links: own) { [unowned self] in
                lists[index].filter { $0 != index }.map {
                    SecretKeeper.Member(
                        name: "m\($0)",
                        address: PeerAddress(endpoint: .init(host: "h", port: UInt16($0)), uri: nil),
                        isLeader: $0 == leader
                    )
                }
            },
            clock: shard,
            side: InlineWork(),
            log: TrustLog { _, _, _ in }
        )
        keepers[index]?.catchUp()
    }

    func kill(_ index: Int) {
        if index == leader { rotator.take()?.stop() }
        keepers.removeValue(forKey: index)?.stop()
        links[index] = nil
    }

    /// What the present leader does before it uses a new secret.
    var safeguard: SecretRotator.Step = { $0(nil) }

    func lead(_ index: Int) {
        rotator?.stop()
        safeguard = { $0(nil) }
        leader = index
        let encryption = SecretRotator.Encryption(isOn: { true }) { [unowned self] done in
            wrappedBy = disks[index].rootKey
            done(nil)
        }
        rotator = keepers[index].map { keeper in
            SecretRotator(
                keeper: keeper,
                store: store,
                encryption: encryption,
                issuer: { [unowned self] in issuer },
                safeguard: { [unowned self] in safeguard($0) }
            )
        }
        rotator?.start()
    }

    /// Gives the leader an order, and lets a second pass.
    @discardableResult
    func ask<Value>(_ order: (SecretRotator, @escaping SecretRotator.Completion<Value>) -> Void) throws -> Value {
        var outcome: Result<Value, RotationRefusal>?
        order(try #require(rotator)) { outcome = $0 }
        shard.advance(by: .seconds(1))
        return try #require(outcome).get()
    }

    func refusal(of order: RotationOrder) -> String {
        do { try ask { $0.begin(order, completion: $1) } } catch { return "\(error)" }
        return "it was accepted"
    }

    var status: RotationStatus { rotator?.status ?? RotationStatus() }
}
