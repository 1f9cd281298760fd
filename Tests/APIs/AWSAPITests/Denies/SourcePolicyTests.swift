import SansIO
import Testing

/// A source gives nobody a way around a policy.
@Suite struct SourcePolicyTests {
    @Test func whoeverSetsASecretMustBeAllowedToPutItsEvents() {
        let scene = DenyScene()
        let create = { (settings: String) in
            scene.error("sources:CreateSource", "'Name':'new','Kind':'github','Settings':{\(settings)}")
        }
        scene.deny(
            "'Action':'events:PutEvents','Resource':'*','Condition':{'StringEquals':{'events:source':'github.com'}}"
        )
        #expect(create("").contains("explicit deny"))
        scene.deny("'Action':'events:PutEvents','Resource':'*','Condition':{'StringEquals':{'events:detail-type':'x'}}")
        #expect(create("").contains("which the sender would choose"))
        #expect(create("'DetailType':'x'").contains("explicit deny"))
        #expect(create("'DetailType':'y'") == "")
        let foreign = scene.arn("events", "event-bus/default", of: "444455556666")
        #expect(
            scene.error("sources:CreateSource", "'Name':'o','Kind':'github','EventBusName':'\(foreign)'").contains(
                "must belong"
            )
        )
    }

    @Test func whoeverChangesAnMQTTSourceMustBeAllowedToPutItsEventsAndLetters() {
        let scene = DenyScene()
        let access = "'Name':'m','Kind':'mqtt','Url':'mqtts://broker.example.com'"
        scene.root("sources:CreateSource", "\(access),'Settings':{'Topics':['t'],'DeadLetterQueue':'dead'}")
        let update = { scene.error("sources:UpdateSource", "'Name':'m','Url':'mqtts://other.example.com'") }
        for pair in ["'events:source':'mqtt.m'", "'events:detail-type':'MQTT Message'"] {
            scene.deny("'Action':'events:PutEvents','Resource':'*','Condition':{'StringEquals':{\(pair)}}")
            #expect(update().contains("explicit deny"))
        }
        scene.deny("'Action':'sqs:SendMessage','Resource':'\(scene.arn("sqs", "dead"))'")
        #expect(update().contains("explicit deny"))
        scene.permit("{'Effect':'Allow','Action':'*','NotResource':'\(scene.arn("events", "mqtt-source/*"))'}")
        #expect(scene.error("sources:DeleteSource", "'Name':'m','Kind':'bearer'").contains("not authorized"))
        scene.deny(nil)
        #expect(update() == "")
    }

    @Test func anOversizedRequestIsTooLargeAlsoForASourceOfAnotherCell() {
        let scene = DenyScene()
        var request = scene.api.plain("", "")
        (request.target, request.fault) = ("/sources/999988887777/us-east-1/w", .bodyTooLarge(limit: 4 << 20))
        #expect(scene.api.call(request).status == 413)
    }

    @Test func aDenyOfTheBusHoldsForEachRequest() {
        let scene = DenyScene()
        let secret = "0123456789abcdef"
        scene.root("sources:RotateSourceSecret", "'Name':'w','Secret':'\(secret)'")
        var request = scene.api.plain("", "{}")
        request.target = "/sources/\(DenyScene.account)/us-east-1/w?token=\(secret)"
        let condition =
            "'ArnEquals':{'aws:SourceArn':'\(scene.arn("events", "webhook-source/w"))'},'NotIpAddress':{'aws:SourceIp':'192.0.2.0/24'}"
        let fields =
            "'Effect':'Deny','Principal':'*','Action':'events:PutEvents','Resource':'\(scene.arn("events", "event-bus/b"))'"
        let policy = "{'Statement':[{\(fields),'Condition':{\(condition)}}]}".replacing("'", with: #"\'"#)
        scene.root("events:PutPermission", "'EventBusName':'b','Policy':'\(policy)'")
        #expect(scene.api.call(request).text.contains("explicit deny"))
        request.connection.remoteAddress = "192.0.2.7"
        #expect(scene.api.call(request).text.contains("accepted"))
        scene.root("events:DeleteRule", "'Name':'r','EventBusName':'b'")
        scene.root("events:DeleteArchive", "'ArchiveName':'a'")
        scene.root("events:DeleteEventBus", "'Name':'b'")
        #expect(scene.api.call(request).text.contains("unknown_bus"))
    }
}
