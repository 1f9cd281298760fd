import EventModel
import MQTT
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Testing

/// MQTT destinations as targets.
@Suite struct BrokerTargetTests {
    @Test(arguments: ["5", "3.1.1"]) func theInputIsPublishedToTheTopicOfTheEvent(version: String) throws {
        let scene = BrokerTargetScene("'Protocol':'\(version)','Retain':true,'Username':'u','Password':'hush'")
        scene.put("{'shop':17}", "{'shop':'é b'}")
        #expect(scene.published == ["shop/17/command {'shop':17}", "shop/é b/command {'shop':'é b'}"])
        #expect(scene.broker.published.allSatisfy { $0.qos == 1 && $0.isRetained })
        #expect(scene.broker.connects.map(\.password) == [Array("hush".utf8)] && scene.broker.violations.isEmpty)
        let shown = scene.shown
        #expect(shown["Published"] == 2 && shown["Connected"] == true && !JSONValue.object(shown).text.contains("hush"))
        #expect(try scene.base.deliver().simulation.contains("$.detail.shop is missing"))
        scene.update("'Topic':'{$.source}/x'")
        #expect(try scene.base.deliver().simulation.contains("PUBLISH s/x at mqtts://broker.example.com:8883"))
        #expect(scene.broker.connects.count == 1 && scene.broker.published.last?.isRetained == true)
    }

    @Test func aValueThatWouldChangeTheTopicMakesADeadLetter() {
        let scene = BrokerTargetScene()
        scene.put("{'shop':'secret/1'}", "{'shop':2}")
        let letters = scene.letters
        #expect(letters.contains("INVALID_PARAMETER") && letters.contains("$.detail.shop contains a /"))
        #expect(scene.published == ["shop/2/command {'shop':2}"])
        #expect(scene.shown["Failed"] == 1 && scene.shown["LastFailure"]?.string?.contains("secret") == false)
    }

    @Test func publishesArePipelinedAndOnlyAnAcknowledgementDelivers() {
        let scene = BrokerTargetScene()
        var seen = 0
        scene.broker.publishCode = { _ in
            seen += 1
            return nil
        }
        scene.put("{'shop':1}", "{'shop':2}", "{'shop':3}")
        #expect(seen == 3 && scene.shown["Published"] == 0)
        scene.broker.publishCode = { _ in 0 }
        scene.wait(90)
        #expect(scene.published.count == 3 && scene.shown["LastFailure"]?.string?.contains("in time") == true)
        #expect(scene.letters.isEmpty)
    }

    @Test(arguments: [(UInt8(0x87), false), (0x97, true)]) func aRefusalIsAFailure(code: UInt8, isRetried: Bool) {
        let scene = BrokerTargetScene()
        scene.broker.publishCode = { _ in code }
        scene.put("{'shop':1}")
        scene.broker.publishCode = { _ in 0 }
        scene.wait(60)
        #expect(scene.published.count == (isRetried ? 1 : 0))
        #expect(scene.letters.contains("ERROR_FROM_TARGET") != isRetried)
    }

    @Test func theLargestEventIsPublishedUnlessTheBrokerHasALimit() {
        let scene = BrokerTargetScene()
        let detail = "{'shop':1,'text':'\(String(repeating: "x", count: 1_040_000))'}"
        scene.put(detail)
        #expect(scene.broker.published.map(\.payload.count) == [detail.utf8.count])
        scene.broker.limits[.maximumPacketSize] = 1_000
        scene.update("'ClientId':'other'")
        scene.put("{'shop':1,'text':'\(String(repeating: "x", count: 1_000))'}", "{'shop':2}")
        #expect(scene.letters.contains("the broker accepts 1000") && scene.broker.published.count == 2)
    }

    @Test func eventsWaitForTheBrokerAndFollowItsReturn() throws {
        let scene = BrokerTargetScene("'Topic':'t'")
        scene.broker.dialProblem = { _ in BrokerProblem(.unreachable, "nothing listens") }
        scene.broker.dropConnections()
        scene.put("{}")
        scene.wait(3_600)
        #expect(scene.shown["Problems"] == .array(["nothing listens"]) && scene.published.isEmpty)
        #expect(try scene.base.deliver().simulation.contains("nothing listens"))
        scene.broker.dialProblem = { _ in nil }
        scene.wait(20)
        #expect(scene.published.count == 2 && scene.shown["Problems"] == .array([]) && scene.letters.isEmpty)
    }

    @Test func aChangeOfTheConnectionCostsNoAttemptAndADeletionEndsDeliveries() {
        let scene = BrokerTargetScene(target: "'RetryPolicy':{'MaximumRetryAttempts':0}")
        scene.broker.publishCode = { _ in nil }
        scene.put("{'shop':1}")
        scene.broker.publishCode = { _ in 0 }
        scene.update("'ClientId':'other'")
        scene.wait(5)
        #expect(scene.published.count == 1 && scene.broker.clients == ["other"] && scene.letters.isEmpty)
        scene.broker.publishCode = { _ in nil }
        scene.put("{'shop':2}")
        scene.base.root("sources:DeleteDestination", "'Name':'m'")
        scene.wait(5)
        #expect(scene.letters.contains("NO_RESOURCE") && scene.broker.clients.isEmpty)
    }

    @Test func aDrainingNodeConnectsOnlyToDeliver() {
        let scene = BrokerTargetScene()
        scene.broker.publishCode = { _ in 0x97 }
        scene.put("{'shop':1}")
        scene.base.router.isDraining = true
        scene.broker.publishCode = { _ in 0 }
        scene.wait(60)
        #expect(scene.published.count == 1 && scene.broker.clients.isEmpty)
        scene.base.router.isDraining = false
        scene.wait()
        #expect(scene.broker.clients.count == 1)
    }

    @Test(arguments: [true, false]) func anAccountThatIsPausedOrGoneHasNoConnection(isPaused: Bool) {
        let scene = BrokerTargetScene()
        let (router, accounts) = (scene.base.router, scene.base.api.accounts)
        for serves in [false, true] {
            if isPaused {
                router.note(serves ? nil : .purge, of: accounts[0]) { _ in }
            } else {
                router.host(Set(accounts.dropFirst(serves ? 0 : 1)))
            }
            scene.wait()
            #expect(scene.broker.clients.count == (serves ? 1 : 0))
        }
    }

    @Test func anOrderedRuleKeepsTheOrderOfEachKey() {
        let scene = BrokerTargetScene()
        let tags = "'Tags':[{'Key':'busbar:order-by','Value':'detail.shop'}]"
        scene.base.root("events:TagResource", "'ResourceARN':'\(scene.base.arn("events", "rule/r"))',\(tags)")
        var codes: [UInt8] = [0x97]
        scene.broker.publishCode = { _ in codes.popLast() ?? 0 }
        scene.put("{'shop':1,'n':1}", "{'shop':1,'n':2}", "{'shop':1,'n':3}")
        scene.wait(60)
        #expect(scene.published == (1...3).map { "shop/1/command {'shop':1,'n':\($0)}" })
    }

    @Test func schedulesAndPipesBuildTheTopicFromTheirInput() {
        let scene = BrokerTargetScene("'Topic':'shop/{$.body.shop}'")
        let (base, input) = (scene.base, PipeScene.quoted("{'body':{'shop':1}}"))
        let target = "'Target':{\(scene.targetFields),'Input':\(input)}"
        base.root("scheduler:CreateSchedule", "'Name':'s',\(DenyScene.timing),\(target)")
        scene.wait(30)
        let pipe = "'Name':'x','RoleArn':'\(base.role)','Source':'\(base.arn("sqs", "K"))'"
        let (arn, headers) = (base.brokerDestination, "{'HttpParameters':{'HeaderParameters':{'a':'b'}}}")
        #expect(
            base.error("pipes:CreatePipe", "\(pipe),'Target':'\(arn)','TargetParameters':\(headers)").contains("apply")
        )
        #expect(
            base.error("pipes:CreatePipe", "\(pipe),'Target':'\(arn)','Enrichment':'\(arn)'").contains("enrichment")
        )
        base.root("pipes:CreatePipe", "\(pipe),'Target':'\(arn)',\(PipeScene.template("<$.body>"))")
        base.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':\(PipeScene.quoted("{'shop':2}"))")
        scene.wait(5)
        #expect(scene.published == ["shop/1 {'body':{'shop':1}}", "shop/2 {'shop':2}"])
    }

    @Test func aTargetNeedsARoleAndTheAccountOfTheDestination() {
        let base = DenyScene()
        let (role, other) = ("'RoleArn':'\(base.role)'", base.arn("events", "mqtt-destination/m", of: "444455556666"))
        for (target, text) in [
            ("'Arn':'\(base.brokerDestination)'", "oleArn"), ("'Arn':'\(other)',\(role)", "must belong"),
            ("'Arn':'\(base.brokerDestination.replacing("us-east", with: "eu-west"))',\(role)", "must belong"),
        ] {
            #expect(base.error("events:PutTargets", "'Rule':'r','Targets':[{'Id':'t',\(target)}]").contains(text))
            let schedule = "'Name':'s',\(DenyScene.timing),'Target':{\(target)}"
            #expect(base.error("scheduler:CreateSchedule", schedule).contains(text))
        }
        let pipe = "'Name':'x',\(role),'Source':'\(base.arn("sqs", "K"))','Target':'\(other)'"
        #expect(base.error("pipes:CreatePipe", pipe).contains("must belong"))
    }

    @Test func aDenyStopsReplayedEvents() {
        let scene = BrokerTargetScene("'Topic':'t'")
        let (base, start) = (scene.base, scene.base.api.shard.now.seconds)
        base.root("events:PutEvents", "'Entries':[{\(DenyScene.event),'EventBusName':'b'}]")
        scene.wait(5)
        scene.attach(on: "b")
        let ends =
            "'EventSourceArn':'\(base.arn("events", "archive/a"))','Destination':{'Arn':'\(base.arn("events", "event-bus/b"))'}"
        for (count, denial) in ["'Action':'events:InvokeApiDestination','Resource':'*'", nil].enumerated() {
            base.deny(denial)
            let times = "'EventStartTime':\(start - 1),'EventEndTime':\(start + 2)"
            base.root("events:StartReplay", "'ReplayName':'p\(count)',\(times),\(ends)")
            scene.wait(10)
            #expect(scene.published.count == count && scene.letters.contains("explicit deny") == (count == 0))
        }
    }

    @Test(arguments: [
        ("CreateDestination", "'Name':'m','Topic':'t'", "already exists"),
        ("CreateDestination", "'Topic':'t'", "Url must"),
        ("CreateDestination", "'Url':'mqtts://a.example.com'", "topic"),
        ("UpdateDestination", "'Topic':'t'", "not exist"),
        ("CreateDestination", "'Url':'mqtts://10.0.0.1','Topic':'t'", "mqtt.brokers"),
        ("UpdateDestination", "'Name':'m','Topic':'a/#'", "wildcard"),
        ("UpdateDestination", "'Name':'m','Url':'mqtts://a.example.com'", "Password again"),
    ])
    func aBadRequestChangesNothing(operation: String, fields: String, text: String) {
        let scene = BrokerTargetScene("'Username':'u','Password':'hush'")
        let before = scene.base.root("sources:ListDestinations", "")
        let error = scene.base.error("sources:\(operation)", "'Name':'n',\(fields)")
        #expect(error.contains(text), "\(error)")
        #expect(scene.base.root("sources:ListDestinations", "") == before && before["Destinations"]?.array?.count == 1)
    }

    @Test func anAccountHasAQuotaOfDestinations() {
        let base = DenyScene()
        for number in 1...100 { base.createBrokerDestination("'Name':'m\(number)'") }
        let fields = "'Name':'m','Url':'mqtts://broker.example.com','Topic':'t'"
        #expect(base.error("sources:CreateDestination", fields).contains("quota") && base.broker.clients.count == 100)
    }
}
