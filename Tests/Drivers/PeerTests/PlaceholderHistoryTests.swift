import AWSWire
import AccountMigration
import Assembly
import Authorization
import EventModel
import IAM
import Router
import SansIO
import Simulation
import TestSupport
import Testing

/// A name that was ever a real role is never a placeholder, and the roles of commands take only their own names.
@Suite struct PlaceholderHistoryTests {
    private enum Maker: CaseIterable {
        case subscription, console, team, tenant, configuration
    }

    private final class Account {
        let scene = AccountMoveScene()
        var home = 0
        private var declared: Set<String> = []
        var parts: AssembledNode { scene.peers.cell(home).parts }

        init() {
            let boot = scene.peers.onBoot
            scene.peers.onBoot = { [unowned self] index, cell in
                boot(index, cell)
                if index == home { cell.router.decider.directory = directory }
            }
        }

        private var directory: IdentityDirectory {
            var account = AccountDeclaration(account: scene.a)
            account.principals = declared.sorted().map { PrincipalDeclaration(kind: .role, name: $0) }
            return IdentityDirectory([account])
        }

        func isPlaceholder(_ name: String) -> Bool {
            parts.router.decider.isPlaceholder("arn:aws:iam::\(scene.a):role/\(name)", in: scene.a)
        }

        func use(_ name: String) {
            let (queue, role) = ("arn:aws:sqs:us-east-1:\(scene.a):q", "arn:aws:iam::\(scene.a):role/\(name)")
            scene.peers.putRule(name, on: scene.peers.bus(scene.a), of: home, to: queue, ["RoleArn": .string(role)])
        }

        func create(_ name: String, by maker: Maker) {
            switch maker {
            case .configuration:
                declared.insert(name)
                parts.router.decider.directory = directory
            case .team:
                var team = Team(name: name, provider: "login.example.com", clientID: "busbar")
                team.groups = ["shop"]
                parts.iam.put(team, in: scene.a) { #expect(throws: Never.self, performing: $0.get) }
            case .subscription, .console, .tenant:
                let marks: [Maker: String] = [
                    .subscription: "Created by busbar subscription for a rule",
                    .console: "Created by the console for it",
                ]
                change { [account = scene.a] change throws(IAMError) in
                    var role = change.newIdentity(.role, name: name, path: "/")
                    let trust = #"{"Statement":{"Effect":"Allow","Action":"sts:*","Principal":{"AWS":"\#(account)"}}}"#
                    role.trust = try change.trustPolicy(validating: trust, partition: "aws")
                    role.description = marks[maker]
                    role.inlinePolicies = ["p": #"{"Statement":{"Effect":"Allow","Action":"sqs:*","Resource":"*"}}"#]
                    try change.save(role)
                }
            }
            scene.peers.run(.seconds(1))
        }

        func remove(_ name: String) throws {
            if declared.remove(name) != nil {
                parts.router.decider.directory = directory
            } else {
                var role = try #require(parts.iam.identity(.role, named: name, in: scene.a))
                role.inlinePolicies = [:]
                change { [role] change throws(IAMError) in try change.delete(role) }
            }
            scene.peers.run(.seconds(1))
        }

        func restart() {
            scene.peers.crash(home)
            scene.peers.restart(home)
        }

        func move() throws {
            try scene.begin()
            scene.peers.run(.seconds(20))
            try #require(scene.hosts == [1])
            home = 1
            parts.router.decider.directory = directory
        }

        private func change(_ body: @escaping (IAMTransaction) throws(IAMError) -> Void) {
            parts.iam.change(scene.a, body) { #expect(throws: Never.self, performing: $0.get) }
        }
    }

    @Test(arguments: Maker.allCases)
    private func aRemovedOnlyRoleIsNoPlaceholder(maker: Maker) throws {
        let account = Account()
        account.use("old")
        account.create("only", by: maker)
        account.use("only")
        let expected = [false, maker != .configuration, maker != .configuration && maker != .tenant]
        for step in [{}, { try account.remove("only") }, account.restart, account.move] as [() throws -> Void] {
            try step()
            #expect(["only", "old", "new"].map(account.isPlaceholder) == expected)
        }
    }

    @Test func theFirstRoleKeepsThePlaceholdersThatCameAfterASubscription() throws {
        let account = Account()
        account.create("subscription-a", by: .subscription)
        account.use("subscription-a")
        account.use("later")
        try account.remove("subscription-a")
        #expect(!account.isPlaceholder("path/Subscription-A"))
        account.create("first", by: .tenant)
        #expect(
            account.parts.iam.placeholders.remaining(in: account.scene.a) == [
                "arn:aws:iam::\(account.scene.a):role/later"
            ]
        )
        try account.remove("first")
        account.create("imitation", by: .subscription)
        #expect(!account.isPlaceholder("new"))
    }

    @Test(arguments: TestScale.seeds(4, long: 200))
    func anyHistory(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let (account, names) = (Account(), ["a", "b", "c", "d", "e"])
        var (placeholders, used, present) = (Set(names), Set<String>(), Set<String>())
        var steps: [String] = []
        for _ in 0..<14 {
            let (name, step) = (names[Int(random.next() % 5 as UInt64)], random.next() % 12 as UInt64)
            steps.append("\(step)\(name)")
            switch step {
            case 0: account.restart()
            case 1 where account.home == 0: try account.move()
            case 2...7 where present.contains(name):
                try account.remove(name)
                present.remove(name)
            case 2...7:
                let maker: Maker =
                    step == 2 ? .configuration : step == 3 ? .tenant : step < 6 ? .subscription : .console
                account.create(name, by: maker)
                present.insert(name)
                placeholders.remove(name)
                if maker == .tenant { placeholders.formIntersection(used) }
                if maker == .configuration { placeholders = [] }
            default:
                account.use(name)
                used.insert(name)
            }
            #expect(Set(names.filter(account.isPlaceholder)) == placeholders, "\(steps)")
        }
    }
}
