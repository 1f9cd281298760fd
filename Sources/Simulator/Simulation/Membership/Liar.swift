import Cluster
import EventModel
import Membership
import SansIO

/// A member with a valid certificate that lies for a while in all statements that it may make: which members do not
/// answer, which uplinks it holds, which members are dead, and which accounts it hosts. Otherwise it works correctly.
final class Liar {
    /// The machine whose process lies.
    let machine: Machine
    private let workload: MembershipWorkload
    private let life: Int
    private let accounts: [AccountID]
    private var generator: SeededGenerator
    private var isOver = false
    private static let liesASecond = 100

    /// Creates a liar; nil if the process does not take part in membership.
    init?(_ machine: Machine, _ workload: MembershipWorkload, seed: UInt64) {
        guard let node = machine.membership else { return nil }
        self.machine = machine
        self.workload = workload
        life = machine.life
        accounts = node.accounts
        generator = SeededGenerator(seed: seed)
    }

    /// Starts to lie.
    func begin() {
        claim(othersAccounts + accounts)
        lie()
        callAllDead()
    }

    /// Corrects its claim and stops lying.
    func end() {
        isOver = true
        claim(accounts)
    }

    private var node: MembershipNode? { machine.life == life ? machine.membership : nil }

    /// The accounts of two other machines, which no certificate of this machine covers.
    private var othersAccounts: [AccountID] {
        let others = machine.world.machines.filter { $0 !== machine && $0.membership != nil }
        return (0..<2).flatMap { _ in generator.pick(others)?.membership?.accounts ?? [] }
    }

    private func claim(_ accounts: [AccountID]) {
        node?.driver.describe { $0.accounts = Array(Set(accounts)).sorted() }
    }

    /// Sends one member false statements about a few others. Each member receives different ones.
    private func lie() {
        guard !isOver, let node else { return }
        let members = node.driver.members.filter { $0.identity != machine.nodeIdentity }
        if let listener = generator.pick(members) {
            var lies: [(kind: MessageHeader.ItemKind, content: [UInt8])] = []
            for _ in 0..<3 {
                guard let subject = generator.pick(members) else { continue }
                let statement = suspicion(of: subject, isVerdict: generator.chance(0.5), node)
                if let signed = signed(statement, node) { lies.append((.suspicion, signed)) }
            }
            if let edge = generator.pick(node.driver.edgeViews) {
                let statement = attachment(of: edge, isAttached: generator.chance(0.5), node)
                if let signed = signed(statement, node) { lies.append((.attachment, signed)) }
            }
            node.driver.send(lies, to: listener.key)
        }
        machine.later(Int64(generator.below(2_000_000 / Self.liesASecond)) + 1) { [self] in lie() }
    }

    /// A statement that a member does not answer.
    private func suspicion(of subject: Member, isVerdict: Bool, _ node: MembershipNode) -> [UInt8] {
        SuspicionStatement(
            domain: node.driver.domain,
            subject: subject.key,
            incarnation: subject.incarnation,
            signer: node.driver.own.certificate,
            isVerdict: isVerdict
        ).unsigned
    }

    /// A statement that this node holds an edge's uplink, or does not hold it any more.
    private func attachment(of edge: EdgeView, isAttached: Bool, _ node: MembershipNode) -> [UInt8] {
        AttachmentStatement(
            domain: node.driver.domain,
            edge: node.driver.key(of: edge.identity),
            certificate: edge.certificate,
            signer: node.driver.own.certificate,
            number: max(node.driver.own.incarnation, UInt64(max(machine.now.milliseconds, 0))),
            isAttached: isAttached
        ).unsigned
    }

    private func signed(_ statement: [UInt8], _ node: MembershipNode) -> [UInt8]? {
        node.crypto.sign(statement[...], as: node.driver.own.certificate).map { statement + $0 }
    }

    private func syncThatCallsAllDead(_ driver: MembershipDriver) -> [UInt8] {
        var digest: [UInt8] = []
        for member in driver.members where member.identity != machine.nodeIdentity {
            let entry = SyncMessage.Entry(
                key: member.key,
                incarnation: member.incarnation,
                certificate: UInt32(truncatingIfNeeded: member.certificate.digest.low),
                state: .dead
            )
            SyncMessage.append(entry, to: &digest)
        }
        var body = SyncMessage.begin(
            .pull,
            domain: driver.domain,
            viewSum: driver.viewFingerprint,
            edgeSum: driver.edgeFingerprint
        )
        SyncMessage.append(.digest, digest, to: &body)
        return body
    }

    /// Requests a full sync from a member, and reports all other members as dead in the request.
    private func callAllDead() {
        guard !isOver, let node else { return }
        let others = node.driver.members.filter { $0.identity != machine.nodeIdentity }
        if let listener = generator.pick(others) {
            let peer = PeerAddress(endpoint: listener.description.peer, uri: nil)
            let body = syncThatCallsAllDead(node.driver)
            machine.links.exchange(body, path: MembershipSync.path, with: peer, timeout: .seconds(5)) { _ in }
        }
        machine.later(1_000_000) { [self] in callAllDead() }
    }
}
