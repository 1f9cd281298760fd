import SansIO
import Testing

@testable import TLS

/// A handshake refuses a node whose cell has a later incarnation, whichever end it is.
@Suite struct IncarnationTests {
    private struct End {
        let store: CertificateStore
        let folder: CertificateFolder
        let server: TLSContext
        let client: TLSContext
        let inquirer: TLSContext

        func use(own: Incarnation = .first, hub: Incarnation? = nil) throws {
            var table = IncarnationTable()
            table.own = own
            table.others["spiffe://example.com/cell/hub/node/"] = hub
            try store.use(table)
        }
    }

    private static let second = Incarnation(epoch: 1, id: 0x80)
    private let clock = TestClock()
    private let root: TestAuthority

    init() throws {
        root = try TestAuthority(epoch: clock.now)
    }

    private func end(_ cell: String, authority: String = "example.com") throws -> End {
        let certificate = try root.issue { $0.names = [.uri("spiffe://\(authority)/cell/\(cell)/node/n1")] }
        let (store, folder) = try CertificateFolder.store(certificate, authorities: [root], clock: clock)
        func context(_ role: TLSContext.Role, asks: Bool = false) throws -> TLSContext {
            try store.makeContext(role: role, verification: .required, minimumVersion: .tls13, isForInquiries: asks)
        }
        return try End(
            store: store,
            folder: folder,
            server: context(.server),
            client: context(.client),
            inquirer: context(.client, asks: true)
        )
    }

    private func connect(_ client: TLSContext, to end: End, resuming: TLSResumption? = nil) throws -> TLSPair {
        try TLSPair(client: TLSSession(context: client, resuming: resuming), server: TLSSession(context: end.server))
    }

    @Test(arguments: [
        (Incarnation.first, false), (Incarnation(epoch: 1, id: 0x7F), false), (second, true),
        (Incarnation(epoch: 1, id: .max), true), (Incarnation(epoch: 256, id: 0), true),
    ])
    func onlyALowerIncarnationIsRefused(stated: Incarnation, isAccepted: Bool) throws {
        let (hub, west) = (try end("hub"), try end("west"))
        try hub.use(own: stated)
        try west.use(hub: Self.second)
        let (inbound, outbound) = (try connect(hub.client, to: west), try connect(west.client, to: hub))
        #expect(inbound.isComplete == isAccepted && outbound.isComplete == isAccepted)
        #expect(inbound.serverError?.code == (isAccepted ? nil : .superseded))
        #expect(outbound.clientError?.code == (isAccepted ? nil : .superseded))
    }

    @Test func cellsWithSimilarNamesAreAccepted() throws {
        let west = try end("west")
        try west.use(hub: Self.second)
        for other in [try end("hub2"), try end("hub", authority: "edges.example.com")] {
            #expect(try connect(other.client, to: west).isComplete && connect(west.client, to: other).isComplete)
        }
    }

    @Test func openConnectionsAndTicketsEndWithTheNews() throws {
        let (hub, west) = (try end("hub"), try end("west"))
        let (inbound, outbound) = (try connect(hub.client, to: west), try connect(west.client, to: hub))
        #expect(inbound.server.revalidate() == nil && outbound.client.revalidate() == nil)
        let ticket = try #require(inbound.client.takeResumption())
        try west.use(hub: Self.second)
        #expect(inbound.server.needsRevalidation && outbound.client.needsRevalidation)
        #expect(inbound.server.revalidate()?.code == .superseded && outbound.client.revalidate()?.code == .superseded)
        #expect(try connect(hub.client, to: west, resuming: ticket).serverError?.code == .superseded)
    }

    @Test func thePromotedCellKeepsItsConnectionsAndResumes() throws {
        let (hub, west) = (try end("hub"), try end("west"))
        try hub.use(own: Self.second)
        let early = try connect(hub.client, to: west)
        try west.use(hub: Self.second)
        #expect(early.isComplete && early.server.revalidate() == nil)
        let ticket = try connect(west.client, to: hub).client.takeResumption()
        let resumed = try connect(west.client, to: hub, resuming: ticket)
        #expect(resumed.isComplete && resumed.client.isResumed)
    }

    @Test func anInquiryPassesButIsAnonymous() throws {
        let (hub, west) = (try end("hub"), try end("west"))
        try west.use(hub: Self.second)
        let (inbound, outbound) = (try connect(hub.inquirer, to: west), try connect(west.inquirer, to: hub))
        #expect(inbound.isComplete && inbound.server.peerIdentity == nil)
        #expect(outbound.isComplete && outbound.client.peerIdentity?.uris == ["spiffe://example.com/cell/hub/node/n1"])
        // Its ticket is no way around the refusal.
        let resumed = try connect(hub.client, to: west, resuming: inbound.client.takeResumption())
        #expect(resumed.serverError?.code == .superseded)
    }

    @Test func aNodeThatKnowsOfNoPromotionSendsNothingNew() throws {
        let west = try end("west")
        func helloBytes() throws -> Int {
            let session = try TLSSession(context: west.client)
            _ = session.handshake()
            return session.outputBytes
        }
        let before = try helloBytes()
        try west.use(hub: Self.second)
        #expect(try helloBytes() == before + 4 + 17)
    }
}
