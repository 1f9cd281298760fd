import EventModel
import MemoryNode
import MemoryPorts
import SansIO
import Testing

@testable import Archiving
@testable import Brokers
@testable import Functions
@testable import HTTPTargets
@testable import Logs
@testable import RetainedBuses
@testable import Router
@testable import RuleCatalog

/// A Deny holds for every target kind, however the stored target spells its ARNs.
@Suite struct TargetDenyTests {
    private struct Row {
        var kind: any TargetKind.Type
        var arn: String
        var anyPartition = false
        var suffixes = [""]
        var isTagged = false

        func spellings(_ scene: DenyScene) -> [String] {
            scene.spellings(arn, anyPartition: anyPartition).flatMap { arn in suffixes.map { arn + $0 } }
        }
    }

    private let denied = "explicit deny"

    private func rows(_ scene: DenyScene) -> [Row] {
        let qualifiers = ["", ":madeup", ":$LATEST"]
        let suffixes = ["lambda": qualifiers, "states": ["", ":1"], "logs": ["", ":*"]]
        let services = TargetService.all.map { service in
            let arn = scene.arn(service.name, service.resource + "n", of: DenyScene.external)
            return Row(kind: ServiceTarget.self, arn: arn, anyPartition: true, suffixes: suffixes[service.name] ?? [""])
        }
        let bus = scene.root("eventbridgev2:CreateEventBus", "'Name':'log','Tags':{'env':'prod'}")["EventBusArn"]
        return services + [
            Row(kind: RetainedBusTarget.self, arn: bus?.string ?? "", isTagged: true),
            Row(kind: QueueTarget.self, arn: scene.arn("sqs", "K"), isTagged: true),
            Row(kind: LocalBusTarget.self, arn: scene.arn("events", "event-bus/b"), isTagged: true),
            Row(kind: EndpointTarget.self, arn: scene.destination, anyPartition: true),
            Row(kind: BrokerTarget.self, arn: scene.brokerDestination, anyPartition: true),
            Row(kind: FunctionTarget.self, arn: scene.arn("lambda", "function:f"), suffixes: qualifiers),
            Row(
                kind: LogGroupTarget.self,
                arn: scene.arn("logs", "log-group:g"),
                anyPartition: true,
                suffixes: ["", ":*"]
            ),
        ]
    }

    @Test func theErrorForAnUnknownServiceListsTheKinds() throws {
        let scene = DenyScene()
        let arn = try #require(ARN(scene.arn("test", "t")))
        let bus = try #require(BusAddress(arn: scene.arn("events", "event-bus/default")))
        let text =
            "Parameter \(arn) is not valid. Reason: Busbar cannot deliver to targets of service 'test' yet; "
            + "it delivers to AWS services that the configuration names (services), queues (sqs), event buses (events), "
            + "API destinations (events), functions (lambda), MQTT destinations (events) and log groups (logs)."
        #expect(throws: TargetFault.invalid(text)) {
            try scene.router.checkTarget(id: "t", arn: arn, definition: [:], on: bus)
        }
    }

    @Test func everyKindHasARow() {
        // Tests below cover the first three. The others need two cells: see `RemoteDenyTests` and `cross_account.py`.
        let others: [any TargetKind.Type] = [
            ArchiveTarget.self, OperationTarget.self, PublishTarget.self, RemoteBusTarget.self,
            RemoteQueueTarget.self, RemoteFunctionTarget.self,
        ]
        let scene = DenyScene()
        defer { withExtendedLifetime(scene) {} }
        let covered = rows(scene).map { $0.kind } + others
        #expect(Set(covered.map { "\($0)" }) == Set(scene.router.targets.kinds.entries.map { "\($0.kind)" }))
    }

    @Test(arguments: DenyScene.regions) func aDenyOfTheRoleStopsDeliveries(region: String) throws {
        // A log group is the only target that cannot have a role. `LogWriterTests` denies it in a resource policy.
        for (number, listed) in rows(DenyScene(region)).enumerated() where !listed.arn.contains(":logs:") {
            let scene = DenyScene(region)
            let row = rows(scene)[number]
            if row.kind == BrokerTarget.self { scene.createBrokerDestination() }
            let roles = scene.spellings(scene.role, anyPartition: true)
            for (index, spelling) in row.spellings(scene).enumerated() {
                let entry = scene.router.targets.kinds.entry(for: try #require(ARN(spelling)))
                #expect(entry.map { "\($0.kind)" } == "\(row.kind)")
                scene.putTarget(spelling, role: roles[(index + 1) % roles.count])
                for statement in ["'Action':'*','Resource':'\(row.arn)'"] + (row.isTagged ? [DenyScene.byTag] : []) {
                    scene.deny(statement)
                    let (letters, simulation) = try scene.deliver()
                    #expect(letters.contains(denied) && simulation.contains(denied), "\(spelling) \(statement)")
                    #expect(try !scene.explain("x:Y", spelling, as: scene.role), "\(spelling) \(statement)")
                }
            }
            #expect(scene.client.sent.isEmpty && scene.broker.published.isEmpty)
            scene.deny(nil)
            let (letters, simulation) = try scene.deliver()
            #expect(!letters.contains("NO_PERMISSIONS") && !simulation.contains("failed"), "\(row.arn)")
            #expect(!scene.client.sent.contains { String(decoding: $0.request.body, as: UTF8.self).contains("aws-x") })
        }
    }

    @Test(arguments: DenyScene.regions, ["ArnEquals", "ForAnyValue:ArnEquals"])
    func aDenyOnTargetArnStopsPutTargets(region: String, comparison: String) {
        let scene = DenyScene(region)
        for row in rows(scene) {
            scene.deny("'Action':'*','Resource':'*','Condition':{'\(comparison)':{'events:TargetArn':'\(row.arn)'}}")
            for spelling in row.spellings(scene) {
                let error = scene.error("events:PutTargets", "'Rule':'r','Targets':[{'Id':'t','Arn':'\(spelling)'}]")
                #expect(error.contains(denied), "\(spelling)")
            }
        }
    }

    @Test func noCallerCanTargetAnArchive() {
        let target = "'Rule':'r','Targets':[{'Id':'t','Arn':'arn:aws:events:us-east-1:::'}]"
        #expect(DenyScene().error("events:PutTargets", target).contains("Only CreateArchive"))
    }

    @Test(arguments: DenyScene.regions, 0..<4) func aDenyStopsUniversalTargets(region: String, index: Int) {
        let scene = DenyScene(region)
        let condition = { (pair: String) in
            "'Action':'sqs:DeleteQueue','Resource':'*','Condition':{'ArnEquals':{\(pair)}}"
        }
        let statements = [
            "'Action':'*','Resource':'\(scene.arn("sqs", "K"))'", DenyScene.byTag,
            condition("'aws:PrincipalArn':'\(scene.role)'"),
            condition("'aws:SourceArn':'\(scene.arn("scheduler", "schedule-group/default"))'"),
        ]
        scene.deny(statements[index])
        let rest = #"'Input':'{\'QueueUrl\':\'K\'}','DeadLetterConfig':{'Arn':'\#(scene.arn("sqs", "dead"))'}"#
        for (number, role) in scene.spellings(scene.role, anyPartition: true).enumerated() {
            let target = "'Arn':'arn:aws:scheduler:::aws-sdk:sqs:deleteQueue','RoleArn':'\(role)',\(rest)"
            scene.root("scheduler:CreateSchedule", "'Name':'s\(number)',\(DenyScene.timing),'Target':{\(target)}")
        }
        scene.api.shard.advance(by: .seconds(90))
        #expect(scene.receive("dead").contains(denied))
        scene.root("sqs:GetQueueUrl", "'QueueName':'K'")
    }

    @Test(arguments: DenyScene.regions) func aDenyOnTheTopicStopsPublish(region: String) {
        let scene = DenyScene(region)
        let topic = scene.arn("sns", "n", of: DenyScene.external)
        scene.deny("'Action':'sns:Publish','Resource':'\(topic)'")
        let input = #"'Input':'{\'TopicArn\':\'\#(topic)\',\'Message\':\'m\'}'"#
        let rest = "'RoleArn':'\(scene.role)','DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead"))'}"
        let target = "'Arn':'arn:aws:scheduler:::aws-sdk:sns:publish',\(input),\(rest)"
        scene.root("scheduler:CreateSchedule", "'Name':'s',\(DenyScene.timing),'Target':{\(target)}")
        scene.api.shard.advance(by: .seconds(30))
        #expect(scene.receive("dead").contains(denied) && scene.client.sent.isEmpty)
    }

    @Test(arguments: [0, 1, 2]) func aDenyStopsDeadLetters(index: Int) {
        let scene = DenyScene("cn-north-1")
        let queue = scene.arn("sqs", "K")
        scene.deny(["'Action':'*','Resource':'\(queue)'", DenyScene.byTag, nil][index])
        let letters = "'DeadLetterConfig':{'Arn':'\(queue.replacing("aws-cn", with: "aws"))'}"
        let target = "'Arn':'\(scene.arn("sqs", "missing"))','RoleArn':'\(scene.role)',\(letters)"
        scene.root("scheduler:CreateSchedule", "'Name':'s',\(DenyScene.timing),'Target':{\(target)}")
        scene.api.shard.advance(by: .seconds(90))
        #expect(scene.receive("K").isEmpty == (index < 2))
    }

    @Test(arguments: [
        ("f", "other", "f:madeup", false), ("f", "other", "f:$LATEST", false), ("f:PROD", "other", "f", false),
        ("f:PROD", "r", "f:madeup", false), ("f", "r", "f:PROD", true), ("f:PROD", "r", "f:PROD", true),
        ("g", "other", "f:PROD", true),
    ])
    func noQualifierEscapesThePolicyOfAFunction(holder: String, rule: String, invoked: String, isAllowed: Bool) throws {
        let scene = DenyScene()
        let permission = "'StatementId':'s','Action':'lambda:InvokeFunction','Principal':'events.amazonaws.com'"
        scene.root(
            "lambda:AddPermission",
            "'FunctionName':'\(holder)',\(permission),'SourceArn':'\(scene.arn("events", "rule/\(rule)"))'"
        )
        let arn = scene.arn("lambda", "function:\(invoked)")
        scene.putTarget(arn, role: nil)
        let (letters, simulation) = try scene.deliver()
        #expect(letters.contains("NO_PERMISSIONS") != isAllowed && simulation.contains("NO_PERMISSIONS") != isAllowed)
        let source = [("aws:SourceArn", [scene.arn("events", "rule/r")])]
        #expect(try scene.explain("lambda:InvokeFunction", arn, as: "events.amazonaws.com", source) == isAllowed)
    }

    @Test(arguments: ["x/../n", "x/\(DenyScene.external)/n", "n?x", "%6E", "n:"])
    func aNameThatAServiceCouldReadAsAnotherIsRefused(name: String) throws {
        let scene = DenyScene()
        let arn = scene.arn("sqs", name, of: DenyScene.external)
        let target = "'Arn':'\(arn)','RoleArn':'\(scene.role)','DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead"))'}"
        let error = scene.error("scheduler:CreateSchedule", "'Name':'s',\(DenyScene.timing),'Target':{\(target)}")
        #expect(error.contains("not in correct format"))
        // An earlier release may have stored it.
        let bus = BusAddress(region: scene.region, account: scene.api.accounts[0], name: "default")
        scene.router.putTargets([("t", arn, DenyScene.object(target))], rule: "r", on: bus) { _ in }
        #expect(try scene.deliver().letters.contains("INVALID_PARAMETER"))
        #expect(scene.client.sent.isEmpty)
    }
}
