import Assembly
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Simulation
import StorePorts
import Testing

/// The kept letters of subscriptions that were renamed, cancelled or withdrawn.
@Suite struct EndedSubscriptionTests {
    private let scene: SubscriptionScene

    /// The subscriber has two letters.
    init() {
        let peers = PeerScene()
        peers.addCell([PeerScene.a, PeerScene.b, PeerScene.c])
        scene = SubscriptionScene(peers, owner: PeerScene.b, subscriber: PeerScene.a)
        scene.permitRole(scene.inbox + "x")
        for number in ["1", "2"] { scene.publish(number) }
        peers.run(.seconds(5))
        scene.permitRole(scene.inbox)
        #expect(scene.keptCount() == 2)
    }

    private func cancel() {
        scene.must("events:RemoveTargets", "'Rule':'r',\(scene.onBus),'Ids':['t']")
        scene.must("events:DeleteRule", "'Name':'r',\(scene.onBus)")
    }

    private func subscribe(_ account: AccountID, as name: String, to source: String = "shop") -> String {
        let rule = scene.peers.bus(scene.owner, "central").ruleARN(name)
        let trust = scene.trust(rule)
        let inbox = scene.peers.bus(account, "inbox").arn
        let policy = SubscriptionScene.policy("'Effect':'Allow','Action':'events:PutEvents','Resource':'*'")
        scene.must("iam:CreateRole", "'RoleName':'\(name)','AssumeRolePolicyDocument':\(trust)", by: account)
        scene.must("iam:PutRolePolicy", "'RoleName':'\(name)','PolicyName':'p','PolicyDocument':\(policy)", by: account)
        scene.must("events:PutRule", scene.ruleFields(source).replacing("'r'", with: "'\(name)'"), by: account)
        let target = "{'Id':'t','Arn':'\(inbox)','RoleArn':'arn:aws:iam::\(account):role/\(name)'}"
        scene.must("events:PutTargets", "'Rule':'\(name)',\(scene.onBus),'Targets':[\(target)]", by: account)
        return rule
    }

    private func letters(of rule: String) throws -> Int {
        try scene.pages("PeekSubscriptionLetters", "'rule':'\(rule)'").flatMap { $0["letters"]?.array ?? [] }.count
    }

    private var withdrawn: [KeptQueue] {
        scene.ownerRouter.queues.keptQueues(of: scene.owner).filter { $0.withdrawnAt != nil }
    }

    @Test func aRenamedRuleHasTheLettersThatItMatches() throws {
        let (other, renamed) = (
            subscribe(scene.subscriber, as: "a", to: "depot"), subscribe(scene.subscriber, as: "new")
        )
        #expect(try letters(of: renamed) == 0)
        scene.peers.run(.seconds(120))
        cancel()
        #expect(try letters(of: other) == 0 && letters(of: renamed) == 2)
        scene.peers.run(.seconds(300))
        #expect(withdrawn.isEmpty && scene.text("inspect:ListTargetHealth", "").contains("'queue':'\(renamed)'"))
        _ = try scene.pages("RedriveSubscriptionLetters", "'rule':'\(renamed)'")
        scene.peers.run(.seconds(5))
        #expect(scene.received.sorted() == ["1", "2"] && scene.keptCount() == 0)
    }

    @Test(arguments: [PeerScene.b, PeerScene.c]) func theNextHolderOfTheNameGetsNoLetters(holder: AccountID) throws {
        cancel()
        scene.allow("events:*", to: "*")
        scene.must("events:CreateEventBus", "'Name':'inbox'", by: holder)
        _ = subscribe(holder, as: "r")
        var page: LetterPage?
        let queue = QueueKey(keeping: .bus("central"), region: "us-east-1", account: scene.owner)
        scene.ownerRouter.deadLetters.page(LetterRequest(.redrive, of: queue)) { page = try? $0.get() }
        scene.peers.run(.seconds(5))
        #expect(page?.done == 0 && page?.groups.first?.obstacle?.contains("another account") == true)
        #expect(scene.keptCount() == 2)
    }

    @Test(arguments: [true, false]) func lettersOutlastTheirSubscriptionByTwoWeeks(isCancelled: Bool) throws {
        scene.peers.run(.seconds(120))
        #expect(withdrawn.isEmpty)
        if isCancelled { cancel() } else { scene.allow("events:DescribeRule") }
        let time = scene.ownerRouter.now
        scene.peers.run(.seconds(120))
        scene.peers.restartAll()
        scene.peers.run(.seconds(120))
        let partition = try #require(withdrawn.first)
        let letters = scene.ownerRouter.keptLetters
        let end = try #require(letters.end(ofLetterFrom: time, in: partition.key))
        #expect((0...120).contains((end - time - .seconds(14 * 86_400)).components.seconds))

        scene.allow("events:*")
        if isCancelled { _ = subscribe(scene.subscriber, as: "again") }
        scene.peers.run(.seconds(120))
        #expect(withdrawn.isEmpty && letters.end(ofLetterFrom: time, in: partition.key) == nil)
    }
}
