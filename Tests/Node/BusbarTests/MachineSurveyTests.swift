import EventModel
import SansIO
import TLS
import Testing

@testable import Trust

@Suite struct MachineSurveyTests {
    private struct Group {
        var registry: Registry
        var machines: [String: GroupBook.Machine] = [:]
        private var time: Int64 = 0

        init() throws {
            registry = try Registry(trustDomain: "test", certificates: OpenSSLCertificates())
            for cell in ["hub", "hub-b"] { try enroll("hub-1", in: cell, at: "10.0.0.1") }
        }

        /// The live nodes of each machine.
        var nodes: [String: [String]] {
            machines.mapValues { $0.nodes.filter { !$0.isRevoked }.map { "\($0.cell)/\($0.name)" } }
                .filter { !$0.value.isEmpty }
        }

        mutating func enroll(_ node: String, in cell: String, at host: String) throws {
            time += 1
            let identity = try #require(NodeIdentity(authority: "test", cell: cell, node: node))
            var record = Enrollee(role: .node, identity: identity, peer: IssuedCertificate(key: "key-\(time)"))
            record.hosts = [host]
            record.enrolled = time
            _ = registry.set(record)
            survey()
        }

        mutating func revoke(_ node: String, in cell: String) throws {
            var record = try #require(registry.nodes["\(cell)/\(node)"])
            record.revoked = time
            _ = registry.set(record)
            survey()
        }

        mutating func survey() {
            machines = MachineSurvey(cells: ["hub", "hub-b"], registry: registry, known: machines).statements()
            let again = MachineSurvey(cells: ["hub", "hub-b"], registry: registry, known: machines).statements()
            #expect(again == machines)
        }
    }

    @Test(arguments: ["10.0.0.1", "10.0.0.9"]) func aRecoveredMachineGivesUpItsName(host: String) throws {
        var group = try Group()
        for cell in ["hub", "hub-b"] {
            try group.enroll("hub-f7", in: cell, at: host)
            try group.revoke("hub-1", in: cell)
        }
        #expect(group.nodes == ["hub-f7": ["hub/hub-f7", "hub-b/hub-f7"]])
        try group.enroll("hub-1", in: "hub", at: "10.0.0.2")
        #expect(group.nodes == ["hub-f7": ["hub/hub-f7", "hub-b/hub-f7"], "hub-1": ["hub/hub-1"]])
    }

    @Test func aMachineKeepsItsNameWhileANodeHasIt() throws {
        var group = try Group()
        try group.enroll("hub-0a", in: "hub", at: "10.0.0.1")
        try group.revoke("hub-1", in: "hub")
        #expect(group.nodes == ["hub-1": ["hub/hub-0a", "hub-b/hub-1"]])
    }

    @Test func aRestoredRegistryRollsNothingBack() throws {
        var group = try Group()
        let earlier = group.registry
        for cell in ["hub", "hub-b"] {
            try group.enroll("hub-2", in: cell, at: "10.0.0.2")
            try group.revoke("hub-1", in: cell)
        }
        group.registry = earlier
        group.survey()
        #expect(group.nodes == ["hub-2": ["hub/hub-2", "hub-b/hub-2"]])
    }
}
