import AccessPolicy
import EventModel
import MemoryPorts
import SansIO
import Simulation
import Testing
import Trust

@testable import TrustSimulation

/// After each action, the run compares the guardrails and the organizations of every cell and edge with the operator's ledger.
@Suite struct GuardrailRunTests {
    @Test(
        arguments: [
            [
                .putGuardrail, .addCell, .addEdge, .addTenant, .moveTenant, .putGuardrail, .restartCell,
                .removeGuardrail,
            ],
            [.putGuardrail, .rotateNodeAuthority, .addCell, .rotateRootAuthority, .putGuardrail, .revokeEdge],
            [.putGuardrail, .enableBackup, .putGuardrail, .recoverUntil, .removeGuardrail, .switchSites],
        ] as [[TrustAction]]
    )
    func theyReachEverySiteAmidFaults(_ script: [TrustAction]) {
        let options = SimulationOptions(seed: 14, nodes: 0, duration: .seconds(86_400), faults: TrustRun.faults)
        let report = TrustRun(options).run(script: script)
        #expect(report.violations == [])
        #expect(report.figures["putGuardrail"] == 2)
    }

    private func withInstallation(_ body: (Operator, _ east: Site, _ edge: Site) throws -> Void) throws {
        let installation = Installation(seed: 1)
        defer { installation.end() }
        let user = Operator(installation, faults: [])
        try user.initialize()
        try user.addCell("east")
        try user.addEdge()
        let east = try #require(installation.site("east"))
        try user.add(Tenant(account: #require(AccountID("111122223333")), organization: "o-first"), to: east)
        try user.settle()
        try body(user, east, user.edges[0])
    }

    private func put(_ name: String, _ action: String, on target: String, by user: Operator) throws -> [String] {
        let guardrail = Guardrail(
            name: name,
            attachments: [try #require(Guardrail.Attachment(target))],
            document: #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"\#(action)","Resource":"*"}]}"#
        )
        let change = try user.ask(user.hub) { $0.plane.guardrails.put(guardrail, completion: $1) }
        user.ledger.guardrails = (user.ledger.guardrails ?? GuardrailSet()).putting(guardrail)
        return change.lagging.map(\.name)
    }

    @Test func anInstallationWithoutThemStoresNothingUntilAnOrganizationIsNeeded() throws {
        try withInstallation { user, east, edge in
            for site in [user.hub, east, edge] {
                #expect(try site.serving?.store.configuration(prefix: "leader/guardrail/").count == 0)
            }
            let (keeper, account) = (try user.leader(of: edge).plane.guardrails, user.ledger["east"].tenants[0].account)
            #expect(keeper.place(of: account) == .unknown)
            try user.wait(for: "the organization", limit: .seconds(90)) { keeper.place(of: account) != .unknown }
            #expect(keeper.place(of: account) == .member(OrganizationPlace(id: "o-first")))
            #expect(keeper.place(of: try #require(AccountID("999999999999"))) == .unknown)
        }
    }

    @Test func aRestoredIssuerGetsLaterChangesBackAndLosesNoneByItsOwn() throws {
        try withInstallation { user, _, _ in
            #expect(try put("tightened", "sqs:PurgeQueue", on: "o-first", by: user) == [])
            #expect(try put("removed", "sqs:PurgeQueue", on: "o-first", by: user) == [])
            try user.backUpToDirectory(user.hub)
            #expect(try put("tightened", "sqs:*", on: "o-first", by: user) == [])
            #expect(try put("added", "events:*", on: "o-first", by: user) == [])
            try user.removeGuardrail("removed")
            try user.recover(user.hub, from: .directory(#require(user.directories[user.hub.name])))
            _ = try put("meanwhile", "logs:*", on: "o-first", by: user)
            try user.settle()
            let names = try user.leader(of: user.hub).plane.guardrails.book.guardrails.guardrails.map(\.name)
            #expect(names == ["added", "meanwhile", "tightened"])
        }
    }

    @Test func aSiteThatStartsCatchesUpAndDoesNotDependOnTheIssuingCell() throws {
        try withInstallation { user, east, edge in
            let account = user.ledger[edge.name].tenants[0].account
            user.mishaps.switchOff(east.hosts + edge.hosts)
            #expect(try put("shop", "sqs:*", on: "\(account)", by: user).contains("east"))
            for site in [east, edge] {
                site.hosts[0].restart()
                try user.tell(site) { leader, done in
                    leader.plane.guardrails.catchUp { done(user.checker.guardrails(of: leader)) }
                }
            }
            user.mishaps.switchOff(user.hub.hosts)
            for site in [east, edge] {
                let clock = try user.leader(of: site).clock
                let began = clock.now
                var waits: [Duration] = []
                try user.tell(site) { leader, done in
                    leader.plane.guardrails.catchUp {
                        waits.append(clock.now - began)
                        done(nil)
                    }
                }
                #expect(waits.count == 1 && waits.allSatisfy { $0 < GuardrailKeeper.startPatience + .seconds(1) })
            }
        }
    }

    @Test func aNewLeaderNamesAnAbsentEdgeThatHasARemovedGuardrail() throws {
        try withInstallation { user, _, edge in
            let account = user.ledger[edge.name].tenants[0].account
            #expect(try put("shop", "sqs:*", on: "\(account)", by: user) == [])
            user.mishaps.switchOff(edge.hosts)
            // The second leader has never seen the guardrail in force.
            for _ in 0..<2 {
                user.hub.hosts[0].restart()
                let change = try user.ask(user.hub) { $0.plane.guardrails.remove("shop", completion: $1) }
                #expect(change.lagging.contains { $0.name == edge.name })
            }
            user.ledger.guardrails = GuardrailSet()
            try user.settle()
            try user.wait(for: "all sites") { user.hub.serving?.plane.guardrails.lagging == [] }
        }
    }

    @Test func anAbsentEdgeThatHasReportedIsNotNamedForTheGuardrailsOfOthers() throws {
        try withInstallation { user, _, edge in
            user.mishaps.switchOff(edge.hosts)
            let lagging = try put("other", "sqs:*", on: "111122223333", by: user)
            #expect(lagging == [])
        }
    }

    @Test func absentSitesAreNamedAndEnforceWhatTheyHaveStored() throws {
        try withInstallation { user, east, edge in
            let account = user.ledger[edge.name].tenants[0].account
            #expect(try put("shop", "sqs:PurgeQueue", on: "\(account)", by: user) == [])
            try user.settle()
            user.mishaps.switchOff(east.hosts + edge.hosts)
            #expect(try put("shop", "sqs:*", on: "\(account)", by: user) == ["east", edge.name])
            #expect(try put("other", "sqs:*", on: "o-first", by: user).contains("east"))
            try user.settle()
            user.mishaps.switchOff(user.hub.hosts)
            for site in [east, edge] {
                site.hosts[0].restart()
                let leader = try user.leader(of: site)
                #expect(user.checker.guardrails(of: leader) == nil)
                #expect(user.checker.organizations(knownTo: leader) == nil)
            }
        }
    }
}
