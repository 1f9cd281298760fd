import AccessPolicy
import EventModel
import Router
import Testing

/// A key that has never got a policy serves the services of its account without an Allow, but not against a guardrail.
@Suite struct GuardrailKeyTests {
    private let keys = KeyScene()
    private var scene: DenyScene { keys.base }

    private func denyKey(as kind: Guardrail.Kind) {
        scene.guardrail("'Action':'kms:GenerateDataKey','Resource':'\(keys.key)'", as: kind)
    }

    private func denyAnotherKey(as kind: Guardrail.Kind) {
        scene.guardrail("'Action':'kms:*','Resource':'\(scene.arn("kms", "key/other"))'", as: kind)
    }

    @Test(arguments: Guardrail.Kind.allCases) func aRuleWithoutARoleWaitsForItsQueue(kind: Guardrail.Kind) {
        keys.bindQueue(to: keys.key)
        scene.putTarget(scene.arn("sqs", "K"), role: nil)
        denyKey(as: kind)
        #expect(keys.put() == nil)
        keys.pass(seconds: 60)
        #expect(scene.receive("K") == "" && scene.receive("dead") == "")
        denyAnotherKey(as: kind)
        keys.pass(seconds: 2)
        #expect(scene.receive("K").contains("MessageId") && scene.receive("dead") == "")
    }

    @Test(arguments: Guardrail.Kind.allCases) func aBusRefusesEvents(kind: Guardrail.Kind) {
        keys.bindBus(to: keys.key)
        denyKey(as: kind)
        #expect(keys.put(to: "b") == "KMSAccessDeniedException")
        denyAnotherKey(as: kind)
        #expect(keys.put(to: "b") == nil)
    }

    @Test func thePerimeterLetsTheAccountUseItsKeys() {
        keys.bindBus(to: keys.key)
        keys.bindQueue(to: keys.key)
        keys.root(
            "events:PutTargets",
            "'Rule':'r','EventBusName':'b','Targets':[{'Id':'t','Arn':'\(scene.arn("sqs", "K"))'}]"
        )
        GuardrailOperator([scene.api.accounts[0]: GuardrailOperator.acme])
            .enforce(GuardrailOperator.perimeter, in: scene.router.decider)
        #expect(keys.put(to: "b") == nil)
        keys.pass(seconds: 2)
        #expect(scene.receive("K").contains("MessageId"))
    }
}
