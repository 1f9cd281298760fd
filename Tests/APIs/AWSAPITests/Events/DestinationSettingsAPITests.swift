import AWSWire
import Assembly
import EventModel
import HTTPTargets
import MemoryPorts
import SansIO
import Testing

@Suite struct DestinationSettingsAPITests {
    private let scene = DenyScene()

    private func update(_ fields: String) { scene.root("sources:UpdateApiDestinationSettings", "'Name':'d',\(fields)") }

    private func shown(_ part: String = "Settings") -> String? {
        scene.root("sources:DescribeApiDestinationSettings", "'Name':'d'")[part]?.text
    }

    @Test func updatesKeepWhatTheyDoNotName() {
        update("'TimeoutSeconds':30,'RetryStatuses':[404,302,404]")
        update("'Concurrency':2")
        scene.root("events:UpdateApiDestination", "'Name':'d',\(DenyScene.endpoint)")
        #expect(shown() == #"{"TimeoutSeconds":30,"RetryStatuses":[302,404],"Concurrency":2}"#)
        update("'ResetSettings':['TimeoutSeconds','RetryStatuses','Concurrency']")
        #expect(shown() == "{}" && shown("Effective") == #"{"TimeoutSeconds":5}"#)
    }

    @Test func aLoweredLimitIsShownAndBlocksNoOtherChange() {
        update("'TimeoutSeconds':30")
        scene.parts.outbound.endpoints.limits.maximumTimeoutSeconds = 10
        update("'Concurrency':2")
        #expect(shown() == #"{"TimeoutSeconds":30,"Concurrency":2}"#)
        #expect(shown("Effective") == #"{"TimeoutSeconds":10,"Concurrency":2}"#)
    }

    @Test func badInputChangesNothing() {
        scene.parts.outbound.endpoints.limits.maximumConcurrency = 4
        let cases = [
            "'TimeoutSeconds':0": "greater than or equal to 1", "'Concurrency':0": "greater than or equal to 1",
            "'TimeoutSeconds':61": "60 (endpoints.maximumTimeoutSeconds)",
            "'TimeoutSeconds':9,'Concurrency':5": "4 (endpoints.maximumConcurrency)",
            "'RetryStatuses':[404,200]": "not 200", "'RetryStatuses':[500]": "always retried",
            "'RetryStatuses':['x']": "a list of integers", "'ResetSettings':['Timeout']": "not 'Timeout'",
            "'Concurrency':1,'ResetSettings':['Concurrency']": "both set and reset",
        ]
        for (fields, text) in cases {
            let result = scene.call("sources:UpdateApiDestinationSettings", "'Name':'d',\(fields)", asRoot: true)
            let error = #expect(throws: AWSError.self) { try result.get() }
            #expect(error?.message.contains(text) == true, "\(fields)")
        }
        #expect(shown() == "{}")
        for verb in ["Update", "Describe"] {
            #expect(scene.error("sources:\(verb)ApiDestinationSettings", "'Name':'none'").contains("not exist"))
        }
    }

    @Test func aPipeAndARuleShareTheSettings() throws {
        update("'TimeoutSeconds':30,'Concurrency':1")
        scene.client.script = { _ in .response(HTTPResponse(status: 200), after: .seconds(10)) }
        scene.root(
            "events:PutTargets",
            "'Rule':'r','Targets':[{'Id':'t','Arn':'\(scene.destination)','RoleArn':'\(scene.role)'}]"
        )
        let route = "'Source':'\(scene.arn("sqs", "K"))','Target':'\(scene.destination)'"
        scene.root("pipes:CreatePipe", "'Name':'x','RoleArn':'\(scene.role)',\(route)")
        for _ in 0..<6 { scene.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'{}'") }
        #expect(try scene.deliver().simulation.contains("timeout 30 s; at most 1 at a time"))
        scene.api.shard.advance(by: .seconds(200))
        let times = scene.client.sent.map(\.time)
        #expect(times.count == 7 && zip(times, times.dropFirst()).allSatisfy { $1 - $0 >= .seconds(10) })
    }
}
