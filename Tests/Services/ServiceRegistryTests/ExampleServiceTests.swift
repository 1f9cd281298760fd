import AccountMigration
import Accounting
import Assembly
import Authorization
import EventModel
import Partners
import PeerProtocol
import Router
import SansIO
import ServiceKit
import Testing

@testable import AWSWire

@Suite struct ExampleServiceTests {
    private func withClient(_ body: (TestClient) throws -> Void) throws {
        try TestCluster.run {
            try body(TestClient($0.accounts[0], at: TestNode("east", hosting: Set($0.accounts), in: $0)))
        }
    }

    @Test func theTablePagesAndEnforcesItsLimits() throws {
        try withClient { client in
            for name in ["c", "a", "b", "a"] { try client.call("notes", "PutNote", "'Name':'\(name)','Text':''") }
            #expect(try client.send("notes", "PutNote", "'Name':'d','Text':''").body.contains("LimitExceeded"))
            #expect(try client.call("notes", "ListNotes", "'Limit':2") == "{'Names':['a','b'],'NextToken':'62'}")
            #expect(try client.call("notes", "ListNotes", "'NextToken':'62'") == "{'Names':['c']}")
            let tags = (1...3).map { "{'Key':'\($0)','Value':''}" }.joined(separator: ",")
            #expect(
                try client.send("notes", "PutNote", "'Name':'a','Text':'','Tags':[\(tags)]").body.contains(
                    "too many tags"
                )
            )
            try client.call("notes", "DeleteNote", "'Name':'b'")
            #expect(try client.send("notes", "DeleteNote", "'Name':'b'").body.contains("ResourceNotFound"))
            client.node.router.resourceStorage.budget.limits.accountResources = 1
            #expect(try client.send("notes", "PutNote", "'Name':'b','Text':''").body.contains("catalogMegabytes"))
            #expect(try client.call("notes", "ListNotes") == "{'Names':['a','c']}")
        }
    }

    @Test func operationsThatDeclareNoLimitsHaveTheStandardOnes() throws {
        try withClient { client in
            let front = client.node.front
            let put = try #require(front.services["notes"]?.model.operations["PutNote"])
            var successes = 0
            for _ in 0..<40 {
                let call = APICall(
                    caller: .root(of: client.account),
                    region: "us-east-1",
                    requestID: "",
                    now: .zero,
                    input: ["Name": "a", "Text": ""],
                    endpoint: "",
                    work: WorkBudget()
                )
                put.run(call) { if case .success = $0 { successes += 1 } }
            }
            #expect(front.ledger.memory.bytes(for: .calls) == 32 * CallAllowance.standard.bytes)
            try client.call("notes", "PutNote", "'Name':'a','Text':'last'")
            #expect(successes == 40 && front.ledger.memory.bytes(for: .calls) == 0)
        }
    }

    @Test func operationsHaveTheirActionsAndAuditRules() throws {
        try withClient { root in
            try ServiceFixture.notes.fill(root)
            var user = PrincipalDeclaration(kind: .user, name: "ann")
            user.policies = [
                """
                {"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"notes:GetNote","Resource":"*",
                "Condition":{"StringEquals":{"aws:ResourceTag/k":"v"}}}}
                """
            ]
            var account = AccountDeclaration(account: root.account)
            account.principals = [user]
            root.node.decider.directory = IdentityDirectory([account])
            var ann = root
            ann.caller = .user("arn:aws:iam::\(root.account):user/ann", name: "ann", of: root.account)
            #expect(try ann.send("notes", "DeleteNote", "'Name':'a/b'").body.contains("AccessDenied"))
            #expect(try ann.send("notes", "GetNote", "'Name':'untagged'").body.contains("AccessDenied"))
            try ann.call("notes", "GetNote", "'Name':'a/b'")
            let model = try #require(root.node.front.services["notes"]).model
            let changes = model.operations.filter { $0.value.audit.kind == .change }
            #expect(changes.keys.sorted() == ["DeleteNote", "PutNote"])
        }
    }

    @Test func aRuleDeliversToANote() throws {
        try withClient { client in
            try ServiceFixture.notes.fill(client)
            try client.putRule(target: client.arn("notes", "a/b"), ",'InputPath':'$.detail-type'")
            try client.putEvent()
            try client.node.cluster.advance { try ServiceFixture.notes.read(client).contains("order") }
            #expect(try !client.node.rows(of: client.account).joined().contains("hidden"))
        }
    }

    @Test func aCellWithoutTheServiceRefusesOnlyAccountsThatUseIt() throws {
        try withClient { client in
            let west = try TestNode("west", hosting: [], in: client.node.cluster, hasNotes: false)
            for fixture in [ServiceFixture.notes, .destinations] { try fixture.fill(client) }
            let status = try client.node.move(client.account, to: west)
            #expect(!status.isMoved && status.text.contains("lacks the service note"), "\(status.text)")
            try client.call("notes", "DeleteNote", "'Name':'a/b'")
            #expect(try client.node.move(client.account, to: west).isMoved)
        }
    }

    @Test func theTableAdoptsOnlyItsOwnRowsOfTheMovingAccount() throws {
        try withClient { client in
            let table = try #require(client.node.router.durableServices["note"])
            let move = MoveContext(account: client.account, peer: "west", origin: 1)
            for key in ["note/us-east-1/444455556666/n", "bus/us-east-1/\(client.account)/n", "note/n"] {
                let piece = MovePiece.service(
                    name: "note",
                    format: 1,
                    [MoveEntry(key: key, value: Array(#"{"text":""}"#.utf8))]
                )
                let result = try client.node.cluster.wait { table.adopt(piece, in: move, completion: $0) }
                #expect(throws: MoveFault.unreadable(key)) { try result.get() }
            }
        }
    }
}
