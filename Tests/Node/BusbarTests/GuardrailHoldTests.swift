import AccessPolicy
import EventModel
import JSONRecords
import Membership
import MemoryPorts
import SansIO
import Testing

@testable import Cluster
@testable import Enrollment
@testable import Trust

/// An edge with a new uplink holds its backlog until it has the present guardrails, but never for long.
@Suite struct GuardrailHoldTests {
    private final class Links: PeerLinkPort {
        var pending: [(Result<PeerReply, PeerLinkError>) -> Void] = []

        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {
            #expect(path == ExcerptRequest.path)
            pending.append(completion)
        }

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            Issue.record("the hold opens no channel")
        }
    }

    private let scene: IssuerScene
    private let links = Links()
    private let edge: GuardrailKeeper
    private let gate: BacklogGate
    private let hold: GuardrailHold
    private let excerpt: ExcerptRequest.Response
    private let address = PeerAddress(endpoint: NodeEndpoint(host: "first", port: 7401), uri: nil)

    init() throws {
        let scene = try IssuerScene()
        let cell = try #require(scene.plane).guardrails
        let guardrail = Guardrail(
            name: "one",
            attachments: [try #require(Guardrail.Attachment("o-acme"))],
            document: #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"sqs:*","Resource":"*"}]}"#
        )
        cell.put(guardrail) { _ in }
        scene.wait(10)
        let statement = try #require(cell.book["guardrail/one"])
        excerpt = ExcerptRequest.Response(offers: [statement], dropped: [], lacking: [], places: nil)
        edge = GuardrailKeeper(
            .edge(registrar: CellIdentity(authority: IssuerScene.domain, cell: "hub")),
            cell.relay.context,
            store: MemoryStore(schedule: scene.shard.post),
            side: InlineWork(),
            clock: scene.shard,
            network: cell.network
        )
        edge.load { #expect($0 == nil) }
        scene.shard.run()
        gate = BacklogGate(clock: scene.shard)
        hold = GuardrailHold(gate, guardrails: edge, links: links, clock: scene.shard)
        self.scene = scene
    }

    /// Responds to the oldest request.
    private func respond(_ status: Int) throws {
        try #require(!links.pending.isEmpty)
        let identity = CertificateIdentity(uris: [scene.listener.uri], dnsNames: [])
        let reply = PeerReply(status: status, body: status == 200 ? excerpt.jsonBytes : [], identity: identity)
        links.pending.removeFirst()(.success(reply))
        scene.shard.run()
    }

    @Test func anEdgeKeepsARemovalForACellThatGoesBackInTime() throws {
        let cell = try #require(scene.plane).guardrails
        edge.keep(excerpt) { #expect($0 == nil) }
        cell.remove("one") { _ in }
        scene.wait(10)
        let removal = try #require(cell.book["guardrail/one"])
        edge.keep(.init(offers: [], dropped: [removal.key], removals: [removal], lacking: [], places: nil)) {
            #expect($0 == nil)
        }
        // The cell offers its former state again.
        edge.keep(excerpt) { #expect($0 == nil) }
        scene.wait(1)
        #expect(edge.book.guardrails.isEmpty && edge.excerptDigest == nil)
        #expect(edge.excerptRequest(wanting: [], offering: []).versions == [removal.key: removal.version])
    }

    @Test func theBacklogResumesUnderTheNewGuardrails() throws {
        hold.connected(to: address)
        var enforced: [String]?
        gate.wait { [edge] in enforced = edge.book.guardrails.guardrails.map(\.name) }
        // The cell is still starting.
        try respond(503)
        scene.shard.advance(by: .seconds(1))
        #expect(gate.isClosed && enforced == nil)
        try respond(200)
        #expect(!gate.isClosed && enforced == ["one"])
    }

    @Test func onlyTheLastUplinkOpensTheGate() throws {
        hold.connected(to: address)
        hold.connected(to: address)
        try respond(200)
        #expect(gate.isClosed)
        // A cell of version 0.3.0 lacks the route.
        try respond(404)
        #expect(!gate.isClosed)
    }

    @Test func aFlappingUplinkHoldsForTenSeconds() {
        hold.connected(to: address)
        scene.shard.advance(by: .seconds(9))
        hold.connected(to: address)
        #expect(gate.isClosed)
        scene.shard.advance(by: .seconds(1))
        #expect(!gate.isClosed)
        hold.connected(to: address)
        #expect(gate.isClosed)
    }
}
