import EventModel
import Testing

/// A caller's Deny holds for what a stored role does, with the context of that action.
@Suite struct CausedActionTests {
    private func deny(_ fields: String, in scene: DenyScene) {
        scene.permit("{'Effect':'Allow','NotAction':'iam:*','Resource':'*'},{'Effect':'Deny','Resource':'*',\(fields)}")
    }

    private func source(_ arn: String) -> String { "'Condition':{'ArnEquals':{'aws:SourceArn':'\(arn)'}}" }

    @Test func enablingARuleChecksItsSourceAndTheKeyOfItsQueue() {
        let keys = KeyScene()
        let scene = keys.base
        keys.bindQueue(to: keys.key)
        keys.route(to: scene.arn("sqs", "K"))
        scene.root("events:DisableRule", "'Name':'r'")
        for fields in ["'Action':'kms:*'", "'Action':'sqs:*',\(source(scene.arn("events", "rule/r")))"] {
            deny(fields, in: scene)
            #expect(scene.error("events:EnableRule", "'Name':'r'").contains("explicit deny"), "\(fields)")
        }
        deny("'Action':'sqs:*',\(source(scene.arn("events", "rule/other")))", in: scene)
        #expect(scene.error("events:EnableRule", "'Name':'r'") == "")
    }

    @Test func aDenyOfAllOtherSourcesSparesARuleForTheAllowedOne() {
        let scene = DenyScene()
        scene.putTarget(scene.arn("events", "event-bus/b"), role: scene.role)
        scene.root("events:DisableRule", "'Name':'r'")
        for allowed in ["other", "s"] {
            deny(
                "'Action':'events:PutEvents','Condition':{'StringNotEquals':{'events:source':'\(allowed)'}}",
                in: scene
            )
            #expect(scene.error("events:EnableRule", "'Name':'r'").isEmpty == (allowed == "s"))
        }
    }

    @Test func startingAPipeChecksItsSource() {
        let pipes = PipeScene()
        pipes.create("'DesiredState':'STOPPED'")
        for name in ["x", "other"] {
            deny("'Action':'sqs:*',\(source(pipes.base.arn("pipes", "pipe/\(name)")))", in: pipes.base)
            #expect(pipes.base.error("pipes:StartPipe", "'Name':'x'").isEmpty == (name == "other"))
        }
    }

    @Test func aRedriveChecksTheKeyOfItsQueue() {
        let letters = LetterScene()
        letters.failRule()
        letters.base.root("sqs:CreateQueue", "'QueueName':'late'")
        letters.keys.bindQueue("late", to: letters.keys.key)
        deny("'Action':'kms:*'", in: letters.base)
        #expect(letters.refusal("RedriveDeadLetters").contains("explicit deny"))
        letters.base.deny(nil)
        #expect(letters.refusal("RedriveDeadLetters") == "" && letters.bodies("late").count == 1)
    }
}
