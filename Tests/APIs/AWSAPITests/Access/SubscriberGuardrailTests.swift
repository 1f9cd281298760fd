import AccessPolicy
import Assembly
import EventModel
import Router
import Simulation
import Testing

/// The guardrails of a subscriber that keep the owner's events out. They hold for deliveries, letters and the dry run alike.
@Suite struct SubscriberGuardrailTests {
    private static let mark = "canary4111"
    private static let outsiders = "'Condition':{'StringEquals':{'aws:PrincipalOrgID':'o-acme'}}"
    private static let ofOwner =
        "'Principal':{'AWS':'\(AccessScene.id(.owner))'},'Action':'events:PutEvents','Resource':'*'"
    private static let denials = [
        ofOwner,
        "'Principal':'*','Action':'events:PutEvents','Resource':'*',\(outsiders)",
        "'Principal':'*','Action':'sts:AssumeRole','Resource':'*'",
        "'Principal':'*','NotAction':'events:PutEvents','Resource':'*',\(outsiders)",
    ]

    private struct Subscribed {
        let scene: AccessScene
        private let subscriber = AccessOracle.Reader(party: .other, kind: .admin)

        init(hasTwoCells: Bool) throws {
            scene = AccessScene(hasTwoCells: hasTwoCells)
            try scene.createBus("central", of: .owner)
            try scene.createBus("inbox", of: .other)
            for queue in ["work", "dead"] { try scene.createQueue(queue, of: .other) }
            try scene.putRule(on: "inbox", of: .other, to: scene.arn("sqs", "work", of: .other))
            let letters = "'DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead", of: .other))'}"
            try scene.putRule(
                on: "central",
                of: .owner,
                to: scene.arn("events", "event-bus/inbox", of: .other),
                ",'RoleArn':'\(scene.role(of: .other))',\(letters)",
                by: .other
            )
        }

        var rule: String { "'rule':'\(scene.arn("events", "rule/central/r", of: .owner))'" }

        func publish() throws {
            try scene.must("events:PutEvents", scene.salary(mark, to: "central"))
            scene.wait(10)
        }

        /// The places in which the subscriber finds the event.
        var places: [String] {
            let queues = ["work", "dead"].filter {
                scene.text("sqs:ReceiveMessage", "'QueueUrl':'\($0)'", by: subscriber).contains(mark)
            }
            let letters = ["Peek", "Export"].filter {
                scene.text("inspect:\($0)SubscriptionLetters", rule, by: subscriber).contains(mark)
            }
            return queues + letters
        }
    }

    @Test(arguments: [false, true], denials)
    func aDeniedEventIsKeptAndUnreadableUntilTheGuardrailIsRemoved(hasTwoCells: Bool, denial: String) throws {
        let subscribed = try Subscribed(hasTwoCells: hasTwoCells)
        let scene = subscribed.scene
        let guardrail = AccessScene.guardrail("g", denial, on: [.other])
        scene.enforce([guardrail])
        try subscribed.publish()
        #expect(subscribed.places == [])
        #expect(scene.keptQueues(of: .owner).count == 1)

        var report: GuardrailSurvey.Report?
        GuardrailSurvey(of: guardrail, in: scene.cell(of: .other).parts).run { report = try? $0.get() }
        scene.wait(1)
        let stopped = report?.findings.filter { $0.action == "events:PutEvents" }
        #expect(stopped?.map(\.route) == [scene.arn("events", "rule/central/r", of: .owner)])

        scene.enforce([])
        #expect(subscribed.places == ["Peek", "Export"])
        try scene.must("inspect:RedriveSubscriptionLetters", subscribed.rule, by: .other)
        scene.wait(10)
        #expect(subscribed.places == ["work"])
    }

    @Test(arguments: [false, true]) func aGuardrailOfVersion040StopsTheOwnerToo(hasTwoCells: Bool) throws {
        let subscribed = try Subscribed(hasTwoCells: hasTwoCells)
        var stored = AccessScene.guardrail("g", Self.ofOwner, on: [.other])
        stored.bindsOwnWorkAsRoot = true
        subscribed.scene.enforce([stored])
        try subscribed.publish()
        #expect(subscribed.places == [])
        #expect(subscribed.scene.keptQueues(of: .owner).count == 1)
    }

    @Test(arguments: [false, true]) func aGuardrailAgainstOtherOrganizationsAdmitsTheOwner(hasTwoCells: Bool) throws {
        let subscribed = try Subscribed(hasTwoCells: hasTwoCells)
        let others = "'StringNotEquals':{'aws:PrincipalOrgID':'o-acme','aws:PrincipalAccount':'444455556666'}"
        let denial = "'Principal':'*','Action':'*','Resource':'*','Condition':{\(others)}"
        subscribed.scene.enforce([AccessScene.guardrail("g", denial, on: [.other])])
        try subscribed.publish()
        #expect(subscribed.places == ["work"])
    }
}
