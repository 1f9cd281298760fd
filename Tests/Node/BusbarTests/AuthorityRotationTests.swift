import MemoryPorts
import SansIO
import Synchronization
import TLS
import Testing

@testable import Trust

/// The stages of the rotation of a CA (docs/operations/encryption.md).
@Suite struct AuthorityRotationTests {
    /// It signs with what the first member has on its disk.
    private final class ModelIssuer: RotatedIssuer {
        let certificates: any CertificatePort = OpenSSLCertificates()
        let lifetime: Duration = .seconds(30 * 86_400)
        let disk: RotationScene.Disk
        var lagging: [Laggard] = []
        var misfit: [String] = []

        init(_ disk: RotationScene.Disk) { self.disk = disk }

        func authorities() throws -> PresentAuthorities {
            let both = try disk.authorities.flatMap {
                try certificates.certificates(in: disk.stored.present(for: $0).certificate ?? "", name: "")
            }
            return try PresentAuthorities(
                node: both[0],
                edge: both[1],
                roots: certificates.certificates(in: disk.state.withLock { $0.roots }, name: ""),
                lists: certificates.lists(in: disk.state.withLock { $0.lists }, name: ""),
                certificates: certificates
            )
        }

        func reload(completion: @escaping ((any Error)?) -> Void) { completion(nil) }
        func laggards(below kind: Secret.Kind) -> [Laggard] { lagging }
        func misfits(ofEdgeAuthority authority: Certificate) -> [String] { misfit }
    }

    private let port = OpenSSLCertificates()
    private let scene: RotationScene
    private let issuer: ModelIssuer
    private let root: AuthorityForge.Root

    init() throws {
        let (port, now) = (OpenSSLCertificates(), VirtualShard().now)
        let validity = (now + .seconds(-86_400))...(now + .seconds(400 * 86_400))
        let key = try port.makeKey()
        let own = try port.makeRoot(
            key: key,
            .init(commonName: "root", permitted: nil, serial: [1], validity: validity)
        )
        let signer = try port.authority(certificate: own.pem, key: key)
        let constraints: [(Secret.Kind, CertificateIdentity)] = [
            (.nodeAuthority, .init(uris: ["t.test"], dnsNames: [])),
            (.edgeAuthority, .init(uris: ["edges.t.test"], dnsNames: ["account.t.test"])),
        ]
        let authorities = try constraints.enumerated().map { index, pair in
            let key = try port.makeKey()
            let draft = AuthorityDraft(
                commonName: pair.0.rawValue,
                permitted: pair.1,
                serial: [UInt8(index + 2)],
                validity: validity
            )
            return Secret(pair.0, key: key, certificate: try signer.issue(draft, to: port.request(forKey: key)).pem)
        }
        let nodes = try port.authority(certificate: authorities[0].certificate ?? "", key: authorities[0].key)
        let list = try nodes.revoke([], number: 1, validity: validity)
        root = .init(certificate: own.pem, key: key)
        scene = RotationScene(authorities: authorities)
        for disk in scene.disks { disk.state.withLock { ($0.roots, $0.lists) = (own.pem, list) } }
        issuer = ModelIssuer(scene.disks[0])
        scene.issuer = issuer
    }

    private var forge: AuthorityForge {
        get throws { AuthorityForge(certificates: port, present: try issuer.authorities(), now: scene.shard.now) }
    }

    private func order(
        _ id: String,
        _ subject: Rotation.Subject,
        root: AuthorityForge.Root? = nil,
        edges: [String]? = nil
    )
        throws -> RotationOrder
    {
        var random = SeededGenerator(seed: UInt64(id.utf8.reduce(0) { $0 + Int($1) }))
        var order = RotationOrder(id: id, subject: subject)
        order.replacement = try forge.replace(subject, with: root ?? self.root, edgeSubtrees: edges) { random.next() }
        return order
    }

    private func stage(after seconds: Int = 300) -> Rotation.Stage? {
        scene.shard.advance(by: .seconds(seconds))
        return scene.status.rotations.first?.stage
    }

    private func revoked(at disk: RotationScene.Disk) throws -> [[UInt8]] {
        try port.lists(in: disk.state.withLock { $0.lists }, name: "").flatMap(port.serials)
    }

    private var rootCounts: [Int] {
        get throws {
            try scene.disks.map { disk in try port.certificates(in: disk.state.withLock { $0.roots }, name: "").count }
        }
    }

    @Test func theFormerCAIsRevokedOnlyWhenAllHaveFollowed() throws {
        let (before, new) = (try issuer.authorities(), try order("n", .nodeAuthority))
        scene.kill(2)
        issuer.lagging = [Laggard(name: "east/east-1", role: .otherNode), Laggard(name: "shop", role: .absentEdge)]
        try scene.ask { $0.begin(new, completion: $1) }
        #expect(try stage() == .distributing && issuer.authorities() == before)
        scene.start(2)
        #expect(try stage() == .switching && issuer.authorities().node != before.node)
        #expect(scene.status.rotations.first?.waitingFor == ["these lack a new certificate: east/east-1"])
        #expect(throws: RotationRefusal.self) { try scene.ask { $0.cancel(id: "n", completion: $1) } }
        issuer.lagging.removeFirst()
        scene.lead(1)
        #expect(try stage(after: 125) == .switching && revoked(at: scene.disks[0]).isEmpty)
        #expect(stage() == nil)
        #expect(try scene.disks.map(revoked) == [[[2]], [[2]], [[2]]])
        // The next list keeps the entry.
        let next = try order("e", .edgeAuthority, edges: ["7000.account.t.test"])
        try scene.ask { $0.begin(next, completion: $1) }
        #expect(try stage() == nil && Set(revoked(at: scene.disks[2])) == [[2], [3]])
        #expect(
            try port.certificates(in: issuer.authorities().edge, name: "")[0].permitted.dnsNames == [
                "7000.account.t.test"
            ]
        )
        #expect(scene.disks[2].authorities.allSatisfy { scene.disks[2].stored.replacement(for: $0)?.former == [$0] })
    }

    @Test(arguments: [Rotation.Subject.edgeAuthority, .rootAuthority])
    func aRevokedEdgeKeepsItsFormerCertificateOnlyUntilTheEnd(subject: Rotation.Subject) throws {
        let (disk, now) = (scene.disks[0], scene.shard.now)
        func signer() throws -> Signer {
            let held = try disk.stored.authority(for: disk.authorities[1], certificates: port)
            let roots = try port.certificates(in: disk.state.withLock { $0.roots }, name: "")
            var signer = Signer(.edge, key: held.key, roots: roots, trustDomain: "t.test", certificates: port)
            signer.former = held.former
            return signer
        }
        func enroll(with signer: Signer) throws -> Enrollee {
            let name = try signer.identity(cell: "shop", node: "shop")
            let leaf = try signer.peer(name, port.request(forKey: port.makeKey()), names: [], start: now, now: now)
            return Enrollee(role: .edge, identity: name, peer: IssuedCertificate(leaf, authority: signer.fingerprint))
        }
        func canRevokeAll(of edge: Enrollee, knowsFormer: Bool = true) throws -> Bool {
            var present = try signer()
            if !knowsFormer { present.former = [] }
            let lists = try port.lists(in: disk.state.withLock { $0.lists }, name: "")
            return try present.canRevokeAll(of: edge, lists: lists, now: scene.shard.now)
        }
        let offline = try enroll(with: signer())
        let new = try order("e", subject, root: subject == .rootAuthority ? forge.makeRoot { 7 } : nil)
        try scene.ask { $0.begin(new, completion: $1) }
        #expect(stage(after: 110) == .switching)
        var renewed = try enroll(with: signer())
        #expect(try canRevokeAll(of: renewed))
        renewed.formerAuthorityUntil = offline.peer.end
        #expect(try [offline, renewed].map { try canRevokeAll(of: $0) } == [false, false])
        #expect(stage() == nil)
        #expect(try [offline, renewed].map { try canRevokeAll(of: $0) } == [true, true])
        // As after a replacement by hand.
        #expect(try [offline, renewed].map { try canRevokeAll(of: $0, knowsFormer: false) } == [false, false])
    }

    @Test func aMachineWhoseFilesHaveTheNewCAKnowsTheFormerOne() throws {
        let new = try order("e", .edgeAuthority)
        try scene.ask { $0.begin(new, completion: $1) }
        #expect(stage() == nil)
        let (held, first) = (scene.disks[0].stored, scene.disks[0].authorities[1])
        for configured in [first, held.present(for: first)] {
            let former = try held.authority(for: configured, certificates: port).former
            #expect(former.map { $0.certificate.pem } == [first.certificate ?? ""])
        }
    }

    @Test func forceSkipsOthersButNoMember() throws {
        var new = try order("n", .nodeAuthority)
        new.isForced = true
        issuer.lagging = [Laggard(name: "hub/m1", role: .member), Laggard(name: "shop", role: .connectedEdge)]
        try scene.ask { $0.begin(new, completion: $1) }
        #expect(stage() == .switching)
        issuer.lagging.removeFirst()
        #expect(stage() == nil)
    }

    @Test(arguments: [false, true])
    func aNewRootIsTrustedBeforeItIsUsed(isCancelled: Bool) throws {
        let before = try issuer.authorities()
        let newRoot = try forge.makeRoot { 7 }
        var new = try order("r", .rootAuthority, root: newRoot)
        new.isHeld = true
        try scene.ask { $0.begin(new, completion: $1) }
        #expect(stage() == .distributing && scene.status.rotations.map(\.isPaused) == [true])
        #expect(try rootCounts == [2, 2, 2] && issuer.authorities() == before)
        if isCancelled {
            try scene.ask { $0.cancel(id: "r", completion: $1) }
        } else {
            try scene.ask { $0.proceed(id: "r", isHeld: false, isForced: false, completion: $1) }
            #expect(try stage(after: 1) == .switching && rootCounts == [2, 2, 2])
        }
        #expect(try stage() == nil && rootCounts == [1, 1, 1])
        #expect(try issuer.authorities().root == (isCancelled ? root : newRoot).certificate)
    }

    @Test func whatTheCellCouldNotFinishWithIsRefused() throws {
        let other = try forge.makeRoot { 7 }
        #expect(throws: JoinFailure.self) { try order("x", .nodeAuthority, root: other) }
        #expect(throws: JoinFailure.self) { try order("x", .rootAuthority) }
        let (node, edge) = (try order("n", .nodeAuthority), try order("e", .edgeAuthority))
        let foreign = try #require(try order("r", .rootAuthority, root: other).replacement)
        let edgeKey = try #require(edge.replacement?.authorities[0])
        let faults: [(String, (inout AuthorityReplacement) -> Void)] = [
            ("be signed by", { $0.authorities = [foreign.authorities[0]] }),
            ("must have a new key", { $0.authorities = [scene.disks[0].authorities[0]] }),
            (
                "name constraints",
                { $0.authorities = [Secret(.nodeAuthority, key: edgeKey.key, certificate: edgeKey.certificate)] }
            ),
            ("does not have the certificates", { $0.authorities = [] }),
            ("signed by the root", { $0.list = foreign.list }),
            ("changed meanwhile", { $0.list = edge.replacement?.list ?? "" }),
        ]
        for (text, change) in faults {
            var bad = node
            var replacement = try #require(node.replacement)
            change(&replacement)
            bad.replacement = replacement
            #expect(scene.refusal(of: bad).contains(text), "\(text)")
        }
        #expect(
            try scene.refusal(of: order("w", .edgeAuthority, edges: ["t.test"])).contains("only DNS names of accounts")
        )
        issuer.misfit = ["edge shop has account 1"]
        #expect(scene.refusal(of: edge) == "the new edge CA does not fit: edge shop has account 1")
        #expect(scene.disks.allSatisfy { $0.stored.version == 0 })
    }
}
