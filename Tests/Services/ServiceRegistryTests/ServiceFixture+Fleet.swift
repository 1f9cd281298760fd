import EventModel
import PeerProtocol
import ServiceKit
import StorePorts
import Testing

@testable import Router

extension ServiceFixture {
    /// The account has moved here with the retention of an edge.
    static let edgeRetentions = Self(evidence: "1209600") { client in
        try remoteTargets.fill(client)
        let service = client.host.router.context.movedRetentions
        let row = MoveEntry(key: "moved-retention/global/\(client.account)/999999999999", value: Array("336".utf8))
        let move = MoveContext(account: client.account, peer: "north", origin: 1)
        try client.host.wait { service.adopt(.service(name: service.name, format: 1, [row]), in: move, completion: $0) }
            .get()
    } read: {
        "\($0.host.router.context.retention(for: AccountID("999999999999"), from: $0.account).components.seconds)"
    }

    static let formerTargets = Self(evidence: "former", moves: false) { client in
        try catalog.fill(client)
        let router = client.host.router
        let key = try #require(router.catalog.state.index.revisions(of: client.account).first)
        let bus = BusAddress(region: "us-east-1", account: client.account, name: "default")
        let former = FormerTarget(number: key, bus: bus, key: key, pattern: #"{"source":["former"]}"#)
        try client.host.wait { router.setFormerTargets(router.context.formerTargets.all + [former], completion: $0) }
            .get()
    } read: { client in
        client.host.router.context.formerTargets.all.filter { $0.bus.account == client.account }.map(\.pattern).joined()
    }
}
