import AWSWire
import AccessPolicy
import Assembly
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// docs/operations/guardrails.md
@Suite struct GuardrailDryRunTests {
    private final class Places: AccountPlaces {
        let answer: AccountPlace
        init(_ answer: AccountPlace) { self.answer = answer }
        func place(of account: AccountID) -> AccountPlace { answer }
    }

    private let pipes = PipeScene()
    private var scene: DenyScene { pipes.base }
    private let other = "444455556666"

    private func guardrail(_ fields: String, on account: String = DenyScene.account) throws -> Guardrail {
        let text = "{'Version':'2012-10-17','Statement':[{'Effect':'Deny','Resource':'*',\(fields)}]}"
        let attachment = try #require(Guardrail.Attachment(account))
        let made = Guardrail(name: "g", attachments: [attachment], document: text.replacing("'", with: "\""))
        try #require(made.fault == nil)
        return made
    }

    /// The last parts of the ARNs of each route and its target, and the effect.
    private func survey(_ guardrail: Guardrail) throws -> [String] {
        var report: GuardrailSurvey.Report?
        GuardrailSurvey(of: guardrail, in: scene.parts).run { report = try? $0.get() }
        scene.api.shard.advance(by: .seconds(1))
        let name = { (arn: String) in
            arn.split(separator: ":").last?.split(separator: "/").prefix(2).joined(separator: "/") ?? ""
        }
        return try #require(report).findings.map { "\(name($0.route)) \(name($0.target)) \($0.effect.rawValue)" }
    }

    private func schedule(_ name: String, to arn: String) {
        let target = "'Target':{'Arn':'\(arn)','RoleArn':'\(scene.role)','Input':'{}'}"
        scene.root("scheduler:CreateSchedule", "'Name':'\(name)','GroupName':'g',\(DenyScene.timing),\(target)")
    }

    @Test func listsEveryKindOfRoute() throws {
        pipes.create()
        scene.putTarget(scene.destination, role: scene.role)
        schedule("s", to: scene.arn("sqs", "K"))
        schedule("u", to: "arn:aws:scheduler:::aws-sdk:sqs:sendMessage")
        let queue = scene.arn("sqs", "source")
        let mapping = scene.root(
            "lambda:CreateEventSourceMapping",
            "'FunctionName':'deployed','EventSourceArn':'\(queue)'"
        )
        let results = "'DestinationConfig':{'OnFailure':{'Destination':'\(scene.arn("events", "event-bus/b"))'}}"
        scene.root("lambda:PutFunctionEventInvokeConfig", "'FunctionName':'deployed',\(results)")
        let everything = "'Action':['sqs:*','events:*']"
        let expected = [
            "rule/r api-destination/d denied", "rule/r dead denied", "pipe/x in denied", "pipe/x out denied",
            "schedule/g K denied", "schedule/g sendMessage unknown", "$LATEST event-bus/b denied",
            "\(mapping["UUID"]?.string ?? "") source denied", "webhook-source/w event-bus/b denied",
            "archive/a event-bus/b denied",
        ]
        #expect(try survey(guardrail(everything + ",'Principal':'*'")).sorted() == expected.sorted())
        #expect(try survey(guardrail(everything, on: other)) == [])
        #expect(scene.router.decider.guardrails.isEmpty)
    }

    @Test(arguments: ["sqs", "events"], [false, true]) func agreesWithTheDeliveries(service: String, hasRole: Bool)
        throws
    {
        let open = #"{\"Statement\":[{\"Effect\":\"Allow\",\"Principal\":\"*\",\"Action\":\"*\",\"Resource\":\"*\"}]}"#
        scene.api.front.keys["AKIABBBBBBBBBBBBBBBB"] = APIScene.key(of: .root(of: scene.api.accounts[1]))
        scene.api.queues("CreateQueue", #"{"QueueName":"q","Attributes":{"Policy":"\#(open)"}}"#, as: "b")
        let permission = #"{"Action":"events:PutEvents","Principal":"\#(DenyScene.account)","StatementId":"s"}"#
        scene.api.events("PutPermission", permission, as: "b")
        let name = service == "sqs" ? "q" : "event-bus/default"
        scene.putTarget(scene.arn(service, name, of: other), role: hasRole ? scene.role : nil)
        let perimeter = try guardrail(
            "'Action':'*','Condition':{'StringNotEquals':{'aws:ResourceAccount':'\(DenyScene.account)'}}"
        )
        #expect(try survey(perimeter) == ["rule/r \(name) denied"])
        #expect(try scene.deliver().letters.isEmpty, "a dry run stops nothing")
        scene.router.decider.enforce(GuardrailSet([perimeter]), places: Places(.outside))
        #expect(try scene.deliver().letters.contains("guardrail g"))
    }

    @Test func aConditionOnEventsIsComparedWithThePattern() throws {
        scene.putTarget(scene.arn("events", "event-bus/b"), role: scene.role)
        let about = { (source: String) in
            try guardrail("'Action':'events:PutEvents','Condition':{'StringEquals':{'events:source':'\(source)'}}")
        }
        #expect(try survey(about("s")).contains("rule/r event-bus/b denied"))
        #expect(try !survey(about("t")).contains("rule/r event-bus/b denied"))
    }

    @Test func aRouteIntoAnUnknownOrganizationWouldWait() throws {
        scene.router.decider.enforce(GuardrailSet(), places: Places(.unknown))
        scene.putTarget(scene.arn("events", "event-bus/default", of: "999999999999"), role: nil)
        let fields = "'Action':'events:PutEvents','Condition':{'StringEquals':{'aws:ResourceOrgID':'o-rival'}}"
        #expect(try survey(guardrail(fields)).contains("rule/r event-bus/default waits"))
    }
}
