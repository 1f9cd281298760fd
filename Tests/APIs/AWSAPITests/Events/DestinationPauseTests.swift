import Assembly
import EventModel
import Explain
import Health
import MemoryNode
import MemoryPorts
import SansIO
import Testing

@testable import History

/// A paused connection, API destination or MQTT destination keeps its events.
@Suite struct DestinationPauseTests {
    private struct Scene {
        let base = DenyScene { $0.history = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) } }
        let noun: String
        let name: String
        let arn: String

        init(_ noun: String) {
            let isBroker = noun == "Destination"
            if isBroker { base.createBrokerDestination() }
            self.noun = noun
            name = "'Name':'\(isBroker ? "m" : noun == "Connection" ? "c" : "d")'"
            arn = isBroker ? base.brokerDestination : base.destination
            let limits = "'RetryPolicy':{'MaximumRetryAttempts':0,'MaximumEventAgeInSeconds':60}"
            let letters = "'DeadLetterConfig':{'Arn':'\(base.arn("sqs", "dead"))'}"
            let target = "{'Id':'t','Arn':'\(arn)','RoleArn':'\(base.role)',\(limits),\(letters)}"
            base.root("events:PutTargets", "'Rule':'r','Targets':[\(target)]")
        }

        var service: String { noun == "Destination" ? "sources" : "events" }
        var sent: Int { base.client.sent.count + base.broker.published.count }
        var isPaused: Bool { base.root("\(service):Describe\(noun)", name)["Paused"] == true }

        /// The state and the code of each health record.
        var health: [String] {
            (base.root("inspect:ListTargetHealth", "")["targets"]?.array ?? []).compactMap(\.object).map {
                [$0["state"], $0["failure"]?.object?["code"]].compactMap { $0?.string }.joined(separator: " ")
            }
        }

        func listen() {
            base.root("events:PutRule", #"'Name':'n','EventPattern':'{\'source\':[\'aws.busbar\']}'"#)
            let target = "{'Id':'t','Arn':'\(base.arn("sqs", "source"))','RoleArn':'\(base.role)'}"
            base.root("events:PutTargets", "'Rule':'n','Targets':[\(target)]")
        }

        func call(_ verb: String) { base.root("sources:\(verb)\(noun)", name) }
        func wait(_ seconds: Int) { base.api.shard.advance(by: .seconds(seconds)) }
    }

    private static let nouns = ["Connection", "ApiDestination", "Destination"]

    @Test(arguments: nouns, [false, true]) func eventsOutlastTheirRetryPolicy(noun: String, isOrdered: Bool) throws {
        let scene = Scene(noun)
        if isOrdered {
            let tags = "'Tags':[{'Key':'busbar:order-by','Value':'source'}]"
            scene.base.root("events:TagResource", "'ResourceARN':'\(scene.base.arn("events", "rule/r"))',\(tags)")
        }
        scene.call("Pause")
        let simulation = try scene.base.deliver().simulation
        #expect(simulation.contains("is paused") && !simulation.contains("dead"), "\(simulation)")
        let entries = scene.base.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")["Entries"]?.array
        var story: EventStory?
        scene.wait(1)
        scene.base.parts.explainer.story(of: entries?.first?.object?["EventId"]?.string ?? "") { story = $0 }
        scene.wait(400)
        #expect(story?.cause.text.contains("is paused") == true && story?.cause.advice.contains("resume") == true)
        #expect(scene.isPaused && scene.sent == 0)
        scene.call("Resume")
        scene.wait(10)
        #expect(!scene.isPaused && scene.sent == 2 && scene.base.receive("dead").isEmpty)
    }

    @Test(arguments: nouns) func aPauseIsNoFailure(noun: String) {
        let scene = Scene(noun)
        let base = scene.base
        scene.listen()
        scene.call("Pause")
        let route = "'Source':'\(base.arn("sqs", "K"))','Target':'\(scene.arn)'"
        base.root("pipes:CreatePipe", "'Name':'x','RoleArn':'\(base.role)',\(route)")
        base.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'{}'")
        base.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        scene.wait(400)
        #expect(scene.health == ["paused", "paused"])
        #expect(Array(base.parts.health.pausedDeliveries.values) == [1])
        scene.call("Resume")
        scene.wait(70)
        #expect(scene.health == [] && scene.sent == 2 && base.receive("source").isEmpty)
    }

    @Test func aFailureOutlastsAPauseUntilASuccess() {
        let scene = Scene("ApiDestination")
        let base = scene.base
        scene.listen()
        base.root(
            "events:PutTargets",
            "'Rule':'r','Targets':[{'Id':'t','Arn':'\(scene.arn)','RoleArn':'\(base.role)'}]"
        )
        base.root("events:DeauthorizeConnection", "'Name':'c'")
        base.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        scene.wait(200)
        #expect(scene.health == ["failing NO_PERMISSIONS"] && base.receive("source").contains("Target Failing"))
        base.root("sqs:PurgeQueue", "'QueueUrl':'source'")
        scene.call("Pause")
        #expect(scene.health == ["paused NO_PERMISSIONS"])
        base.root("events:UpdateConnection", "'Name':'c',\(DenyScene.apiKey)")
        scene.wait(400)
        #expect(base.receive("source").isEmpty)
        scene.call("Resume")
        scene.wait(100)
        #expect(scene.health == [] && base.receive("source").contains("Target Recovered"))
    }

    @Test(arguments: nouns) func anUpdateKeepsThePause(noun: String) {
        let scene = Scene(noun)
        scene.call("Pause")
        let fields =
            noun == "Connection" ? DenyScene.apiKey : noun == "Destination" ? "'Topic':'u'" : DenyScene.endpoint
        scene.base.root("\(scene.service):Update\(noun)", "\(scene.name),\(fields)")
        #expect(scene.isPaused)
        #expect(scene.base.error("sources:Pause\(noun)", "'Name':'none'").contains("not exist"))
    }

    @Test(arguments: nouns) func aPipeLeavesItsMessagesInTheQueue(noun: String) {
        let scene = Scene(noun)
        let base = scene.base
        scene.call("Pause")
        let route = "'Source':'\(base.arn("sqs", "K"))','Target':'\(scene.arn)'"
        base.root("pipes:CreatePipe", "'Name':'x','RoleArn':'\(base.role)',\(route)")
        base.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'{}'")
        scene.wait(20)
        let attributes = base.root("sqs:GetQueueAttributes", "'QueueUrl':'K','AttributeNames':['All']")["Attributes"]
        #expect(scene.sent == 0 && attributes?.object?["ApproximateNumberOfMessages"] == "1")
        scene.call("Resume")
        scene.wait(20)
        #expect(scene.sent == 1)
    }

    @Test func theMaximumAgeAppliesAgainAfterThePause() throws {
        let scene = Scene("ApiDestination")
        let letters = "'DeadLetterConfig':{'Arn':'\(scene.base.arn("sqs", "dead"))'}"
        let target = "'Id':'t','Arn':'\(scene.arn)','RoleArn':'\(scene.base.role)',\(letters)"
        let limit = "'RetryPolicy':{'MaximumEventAgeInSeconds':60}"
        scene.base.root("events:PutTargets", "'Rule':'r','Targets':[{\(target),\(limit)}]")
        scene.call("Pause")
        _ = try scene.base.deliver()
        scene.base.root("events:DeauthorizeConnection", "'Name':'c'")
        scene.wait(100)
        scene.call("Resume")
        scene.wait(30)
        #expect(scene.base.receive("dead").isEmpty)
        scene.wait(200)
        #expect(scene.base.receive("dead").contains("MaximumEventAgeInSeconds"))
    }
}
