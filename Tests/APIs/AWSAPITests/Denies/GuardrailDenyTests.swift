import AWSWire
import AccessPolicy
import Assembly
import Authorization
import EventModel
import Explain
import Foundation
import MemoryPorts
import Router
import SansIO
import Simulation
import Testing

/// A guardrail holds for every operation and every effect, also where no other policy is asked.
@Suite struct GuardrailDenyTests {
    private static let routes: [EffectRoute] = EffectRoute.Cause.allCases.flatMap { cause in
        (cause.destinations + (cause == .ruleWithoutRole ? [.function, .external] : [])).map { destination in
            // Only a key needs a policy, so the other routes take their shortcuts.
            EffectRoute(cause: cause, destination: destination, isResourcePolicy: destination == .key)
        }
    }

    private let named = "control policy: guardrail g"

    private func rootError(_ scene: DenyScene, _ name: String, _ fields: String) -> String {
        guard case .failure(let error) = scene.call(name, fields, asRoot: true) else { return "" }
        return error.message
    }

    @Test(arguments: routes) func aGuardrailHoldsForEveryEffect(route: EffectRoute) {
        let scene = EffectScene(route)
        let isExternal = route.destination == .external
        let isEndpoint = route.destination.action == "events:InvokeApiDestination"
        let organization = EffectScene.organization
        let owner = isExternal ? DenyScene.external : DenyScene.account
        let keys = "'aws:ResourceAccount':'\(owner)','aws:PrincipalOrgID':'\(organization)'"
        let fields =
            "'Action':'\(route.destination.action)','Resource':'\(scene.resource)','Condition':{'StringEquals':{\(keys)}}"
        func occurs(under kind: Guardrail.Kind) -> Bool {
            scene.occurs(underGuardrail: GuardrailOperator.denying(fields, as: kind), on: EffectScene.organizationPath)
        }
        let perimeter = GuardrailOperator.perimeter.replacing("o-acme", with: organization)
        // Alternating shows that the route still works. A service that assumes a role is no principal of the account.
        #expect(occurs(under: .serviceControl) == (route.destination == .role))
        #expect(scene.occurs(underGuardrail: perimeter, on: organization) == !(isExternal || isEndpoint))
        #expect(occurs(under: .resourceControl) == isExternal)
    }

    @Test(arguments: Guardrail.Kind.allCases) func aGuardrailHoldsForEveryOperationOfTheRoot(kind: Guardrail.Kind)
        throws
    {
        let scene = DenyScene()
        for row in DenyTable(scene).rows {
            scene.guardrail("'Action':'\(row.action)','Resource':'\(row.resource.arn)'", as: kind)
            #expect(try !scene.explain(row.action, row.resource.arn), "\(row.operation)")
            for spelling in row.resource.spellings {
                let error = rootError(scene, row.operation, row.fields.replacing("@", with: spelling))
                #expect(error.contains(named), "\(row.operation) \(row.action) \(spelling): \(error)")
            }
        }
    }

    @Test func theSimulationAndTheDeadLetterNameIt() throws {
        let scene = DenyScene()
        let queue = scene.arn("sqs", "K")
        scene.putTarget(queue, role: nil)
        scene.guardrail("'Sid':'NotK','Action':'sqs:SendMessage','Resource':'\(queue)'")
        let (letters, simulation) = try scene.deliver()
        #expect(letters.contains("NO_PERMISSIONS") && letters.contains(named) && simulation.contains(named))
        let question = AccessQuestion(
            principal: "events.amazonaws.com",
            action: "sqs:SendMessage",
            resource: queue,
            context: [("aws:SourceArn", [scene.arn("events", "rule/r")])]
        )
        #expect(try scene.parts.explainer.explain(question).lines[0].contains("statement 1 (NotK) of guardrail g"))
        let form = "Action=SimulatePrincipalPolicy&PolicySourceArn=\(scene.alice)&ActionNames.member.1=sqs:SendMessage"
        let result = scene.api.form("Version=2010-05-08&\(form)&ResourceArns.member.1=\(queue)", service: "iam").text
        #expect(result.contains("<EvalDecision>explicitDeny<"), "\(result)")
        #expect(result.contains("<AllowedByOrganizations>false</AllowedByOrganizations>"), "\(result)")
    }

    @Test(arguments: Guardrail.Kind.allCases) func itHoldsForWebhooksAndTheRootsOwnBus(kind: Guardrail.Kind) {
        let scene = DenyScene()
        let secret = "0123456789abcdef"
        scene.root("sources:RotateSourceSecret", "'Name':'w','Secret':'\(secret)'")
        var request = scene.api.plain("", "{}")
        request.target = "/sources/\(DenyScene.account)/us-east-1/w?token=\(secret)"
        scene.guardrail("'Action':'events:PutEvents','Resource':'*'", as: kind)
        #expect(scene.api.call(request).text.contains(named))
        for bus in ["default", "missing"] {
            let entries = "'Entries':[{\(DenyScene.event),'EventBusName':'\(bus)'}]"
            #expect(rootError(scene, "events:PutEvents", entries).contains(named))
        }
        scene.guardrail(nil)
        #expect(scene.api.call(request).text.contains("accepted"))
    }

    @Test func aWebIdentityActsForTheAccountOfItsRole() {
        let scene = DenyScene()
        let provider = "arn:aws:iam::\(DenyScene.account):oidc-provider/example.com"
        let request = TrustRequest("sts:AssumeRoleWithWebIdentity", on: scene.role, origin: .node(in: scene.region))
        func isRefused(as kind: Guardrail.Kind) -> Bool {
            let condition = "'Condition':{'StringEquals':{'aws:PrincipalAccount':'\(DenyScene.account)'}}"
            scene.guardrail("'Action':'sts:*','Resource':'*',\(condition)", as: kind)
            let verdict = scene.router.decider.decideTrust(
                .federated(providerARN: provider),
                request,
                work: WorkBudget()
            )
            return "\(verdict)".contains(named)
        }
        #expect(isRefused(as: .resourceControl) && !isRefused(as: .serviceControl))
    }

    @Test func theDocumentedVariantAdmitsSendersButNoReaders() throws {
        let scene = try PlacementScene(.twoCells)
        try scene.open()
        let exemption = try #require(GuardrailOperator.page.firstMatch(of: /"NotAction": \[[^\]]*\]/)).output
        let second = try #require(GuardrailOperator.perimeter.ranges(of: #""Action": "*""#).dropFirst().first)
        let variant = GuardrailOperator.perimeter.replacingCharacters(in: second, with: exemption)
        GuardrailOperator([scene.owner: GuardrailOperator.acme])
            .enforce(variant, in: scene.cell(of: scene.owner).router.decider)
        let queue = "'QueueUrl':'/\(scene.owner)/keyed'"
        #expect(scene.error("sqs:SendMessage", "\(queue),'MessageBody':'m'") == "")
        #expect(scene.error("sqs:ReceiveMessage", queue).contains(named))
    }

    @Test func aRunningMoveTaskStops() {
        let scene = DenyScene()
        for _ in 0..<5 { scene.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'m'") }
        let (source, destination) = ("'SourceArn':'\(scene.arn("sqs", "K"))'", scene.arn("sqs", "dead"))
        scene.root(
            "sqs:StartMessageMoveTask",
            "\(source),'DestinationArn':'\(destination)','MaxNumberOfMessagesPerSecond':1"
        )
        scene.guardrail("'Action':'sqs:SendMessage','Resource':'\(destination)'")
        scene.api.shard.advance(by: .seconds(10))
        #expect(scene.root("sqs:ListMessageMoveTasks", source)["Results"]?.text.contains(named) == true)
        #expect(["dead", "K"].map { scene.receive($0).ranges(of: "MessageId").count } == [1, 4])
    }

    @Test(arguments: [
        ("sqs:ReceiveMessage", "'QueueUrl':'K','WaitTimeSeconds':20"),
        ("lambda:ReceiveInvocation", DenyScene.worker + ",'WaitSeconds':20"),
    ]) func aLongPollEndsSoThatItIsAuthorizedAnew(operation: String, fields: String) {
        let scene = DenyScene()
        var result: APIResult?
        scene.begin(operation, fields, asRoot: true) { result = $0 }
        scene.api.shard.advance(by: .seconds(1))
        #expect(result == nil)
        scene.guardrail("'Action':'\(operation)','Resource':'*'")
        scene.api.shard.run()
        #expect((try? result?.get()) != nil)
    }

    @Test func itHidesFieldsFromTheRoot() {
        let scene = DenyScene()
        let account = scene.api.accounts[0]
        let request = AccessRequest(
            subject: Caller.root(of: account).subject,
            action: "busbar:TailEvents",
            resource: .all(of: account, in: scene.region),
            origin: .node(in: scene.region)
        )
        #expect(!scene.router.decider.hidesFields(from: request, work: WorkBudget()))
        scene.guardrail("'Action':'*','Resource':'*','Condition':{'StringEquals':{'busbar:Member':'detail.card'}}")
        #expect(scene.router.decider.hidesFields(from: request, work: WorkBudget()))
    }

    @Test func aGuardrailThatCannotBeReadLetsNothingPass() {
        let scene = DenyScene()
        GuardrailOperator().enforce(#"{"Statement":{"Effect":"Later"}}"#, in: scene.router.decider)
        guard case .failure(let error) = scene.call("sqs:ListQueues", "", asRoot: true) else {
            Issue.record("the call has succeeded")
            return
        }
        #expect(error.kind == .serviceUnavailable && error.message.contains("cannot read guardrail g"))
    }

    @Test func aSuppositionLeavesNothingBehind() throws {
        let scene = DenyScene()
        let document = GuardrailOperator.denying("'Action':'*','Resource':'*'", as: .serviceControl)
        let candidate = Guardrail(name: "g", attachments: [.account(scene.api.accounts[0])], document: document)
        let isAllowed = { try scene.explain("sqs:SendMessage", scene.arn("sqs", "K")) }
        #expect(try !scene.router.decider.supposing(GuardrailSet([candidate]), isAllowed))
        #expect(try isAllowed() && scene.router.decider.guardrails.isEmpty)
    }

    @Test func aTenantsPolicyWaitsForAnOrganizationToo() throws {
        let scene = DenyScene()
        let other = try #require(AccountID(DenyScene.external))
        let topic = scene.arn("sns", "n", of: DenyScene.external)
        scene.putTarget(topic, role: scene.role)
        scene.deny("'Action':'sns:*','Resource':'*','Condition':{'StringNotEquals':{'aws:ResourceOrgID':'o-acme'}}")
        GuardrailOperator([other: .unknown]).enforce(nil, in: scene.router.decider)
        let (letters, simulation) = try scene.deliver()
        #expect(letters == "" && scene.client.sent.isEmpty && simulation.contains("cannot be decided yet"))
        GuardrailOperator([other: GuardrailOperator.acme]).enforce(nil, in: scene.router.decider)
        scene.api.shard.advance(by: .seconds(30))
        #expect(!scene.client.sent.isEmpty)
    }
}
