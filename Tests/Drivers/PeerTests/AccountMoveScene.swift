import AccountMigration
import Assembly
import Cluster
import EventModel
import MemoryNode
import PeerProtocol
import Queues
import Router
import ServiceKit
import Simulation

/// Three cells: account a moves from cell 0 to cell 1, and account c of cell 2 sends events to it.
final class AccountMoveScene {
    /// Keeps the identities of one cell, as an identity file does.
    final class Keeper: IdentityKeeper {
        /// Why the cell takes no identities.
        var refusal: String?
        /// Whether the cell goes on to use identities that were removed.
        var isStuck = false
        /// The identities, if they are others than usual.
        var identities: [UInt8]?
        /// How often identities were removed.
        private(set) var removals = 0
        /// The last identities that came after the commit.
        private(set) var withdrawn: [UInt8]?
        /// What had been copied when the identities were read.
        private(set) var copiedBefore: MoveTotals?
        private unowned let scene: AccountMoveScene
        private let index: Int

        init(_ scene: AccountMoveScene, _ index: Int) {
            self.scene = scene
            self.index = index
        }

        func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void) {
            completion(refusal)
        }

        func read(_ account: AccountID, completion: @escaping (Result<[UInt8], MoveFault>) -> Void) {
            copiedBefore = copiedBefore ?? scene.status?.totals
            completion(.success(identities ?? Array("keys of \(account)".utf8)))
        }

        func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
            guard identities == Array("keys of \(account)".utf8) else { return completion("other identities") }
            scene.peers.host(scene.peers.hosted[index].union([account]), on: index)
            completion(nil)
        }

        func withdraw(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
            withdrawn = identities
            completion(nil)
        }

        func remove(_ account: AccountID, completion: @escaping (String?) -> Void) {
            removals += 1
            if !isStuck { scene.peers.host(scene.peers.hosted[index].subtracting([account]), on: index) }
            completion(nil)
        }
    }

    let a = PeerScene.a
    let b = PeerScene.b
    let c = PeerScene.c
    let peers: PeerScene
    private(set) var keepers: [Keeper] = []
    private var sent = 0

    init(seed: UInt64 = 1) {
        peers = PeerScene(seed: seed)
        keepers = (0..<3).map { Keeper(self, $0) }
        peers.use { [unowned self] index, environment in
            guard index < keepers.count else { return }
            environment.identities = keepers[index]
            environment.cells = { [unowned self] name in
                guard let found = (0..<3).first(where: { name == "c\($0)" }) else { return nil }
                return NodeIdentity(uri: PeerScene.uri(found)).map {
                    PeerNode(identity: $0, endpoint: peers.machines[found].endpoint)
                }
            }
        }
        peers.onBoot = { [unowned self] index, cell in
            cell.parts.moves.onHostingChange = { [unowned self, unowned cell] in
                peers.claim(cell.router.catalog.state.accounts, by: index)
            }
        }
        peers.addCell([a])
        peers.addCell([b])
        peers.addCell([c])
        peers.renew(1, for: [a, b])
        peers.collect(a, on: 0)
        peers.allow(c, on: a, of: 0)
        peers.forward(c, on: 2, to: a)
        peers.run(.seconds(1))
    }

    /// Sends events of account c, one every 50 ms.
    func send(_ count: Int) {
        for _ in 0..<count {
            sent += 1
            peers.put("\(sent)", by: c, on: 2)
            peers.run(.milliseconds(50))
        }
    }

    func begin() throws { try peers.cell(0).parts.moves.move(a, to: "c1") }

    /// Begins the move, and runs until nobody serves the account.
    func freeze() throws {
        try begin()
        for _ in 0..<100 where !hosts.isEmpty { peers.run(.milliseconds(10)) }
    }

    var status: AccountMoves.Status? { peers.cell(0).parts.moves.status(of: a) }

    /// The cells that serve the account.
    var hosts: [Int] {
        (0..<2).filter { index in
            guard let cell = peers.machines[index].node as? ForwardingNode else { return false }
            let state = cell.router.catalog.state
            return state.accounts.contains(a) && !state.paused.contains(a)
        }
    }

    /// The numbers of the events that did not arrive at the account, and of those that arrived more than once.
    func differences(on index: Int) -> (missing: [Int], repeated: [Int]) {
        var counts: [Int: Int] = [:]
        for number in peers.numbers(a, on: index) { counts[Int(number) ?? 0, default: 0] += 1 }
        let all = Array(1...max(1, sent))
        return (all.filter { counts[$0] == nil }, all.filter { counts[$0, default: 0] > 1 })
    }
}
