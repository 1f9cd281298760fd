import Assembly
import EventModel
import MemoryPorts
import RetainedBuses
import Router
import SansIO
import StorePorts
import Testing

@testable import Explain
@testable import HTTPTargets
@testable import History
@testable import RouterTestSupport

/// The calls that the subscribers of retained buses make.
struct SubscriberCallTests {
    private static func text(_ request: HTTPClientRequest) -> String {
        String(decoding: request.content, as: UTF8.self)
    }

    /// An endpoint that responds to the bodies with a 3 with this status.
    private func endpoint(failing status: Int = 200) -> (scene: EndpointScene, bus: SubscribedBus, arn: String) {
        let scene = EndpointScene { .response(HTTPResponse(status: Self.text($0).contains("3") ? status : 200)) }
        scene.connect(url: "https://hooks.example.com/in")
        let arn = scene.endpoints.destination(EndpointScene.destination)?.arn(EndpointScene.destination) ?? ""
        return (scene, SubscribedBus(scene.scene), arn)
    }

    @Test(arguments: [(1, ["1", "2", #""AAEC""#]), (2, ["[1,2]", #"["AAEC"]"#])])
    func anEndpointGetsArraysUnlessTheSizeIsOne(size: Int, bodies: [String]) {
        let (scene, bus, arn) = endpoint()
        let parameters = #"{"HttpParameters":{"HeaderParameters":{"X-A":"$.b"},"QueryStringParameters":{"q":"1"}}}"#
        bus.subscribe(arn, parameters, #"{"BatchConfiguration":{"MaxBatchSize":\#(size)}}"#)
        bus.publish(["1", "2"])
        bus.publish([#""AAEC""#], type: "application/octet-stream")
        #expect(scene.requests.map(Self.text) == bodies)
        #expect(scene.requests.allSatisfy { $0.headers.contains(HTTPField("x-a", "$.b")) && $0.target == "/in?q=1" })
    }

    @Test func anEventThatWasHandedBackIsNotLost() throws {
        var status = 500
        let history = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) }
        let scene = EndpointScene(history: history) { _ in .response(HTTPResponse(status: status)) }
        scene.connect()
        let arn = scene.endpoints.destination(EndpointScene.destination)?.arn(EndpointScene.destination) ?? ""
        let (node, bus) = (scene.scene, SubscribedBus(scene.scene))
        bus.subscribe(arn)
        var id = ""
        let entry = PublishedEntry(data: Array("1".utf8)[...], contentType: "application/json")
        node.parts.retainedBuses.publish([entry], to: bus.arn, by: RouterScene.a, contentBased: false) {
            id = (try? $0.get())?.first?.id ?? ""
        }

        func deliveries(after seconds: Int) throws -> [EventStory.TargetPart] {
            node.shard.advance(by: .seconds(seconds))
            var story: EventStory?
            let root = "arn:aws:iam::\(RouterScene.a):root"
            let reader = StoryReader(account: RouterScene.a, principal: root, viewer: node.router.operatorViewer) { _ in
                true
            }
            node.parts.explainer.story(of: id, for: reader) { story = $0 }
            node.shard.advance(by: .seconds(5))
            return try #require(story).arrivals.flatMap(\.rules).flatMap(\.targets)
        }
        #expect(try deliveries(after: 5).map(\.outcome) == [.waiting])
        status = 200
        let parts = try deliveries(after: 600)
        #expect(parts.map(\.outcome) == [.delivered])
        let attempts = try #require(parts.first).attempts
        #expect(attempts.first?.error != nil && attempts.last?.error == nil)
    }

    @Test(arguments: [400, 500]) func aBadEventDoesNotTakeItsBatchWithIt(status: Int) {
        let (scene, bus, arn) = endpoint(failing: status)
        let letters = #""OnFailureConfiguration":{"Arn":"\#(scene.scene.queueKey("dead"))"}"#
        bus.subscribe(arn, "{}", #"{"RetryPolicy":{"MaxRetryAttempts":2,"MaxEventAgeInSeconds":3600},\#(letters)}"#)
        bus.publish(["1", "2", "3", "4"])
        scene.scene.shard.advance(by: .seconds(4_000))
        let bodies = scene.requests.map(Self.text)
        #expect(bodies.first == "[1,2,3,4]")
        #expect(bodies.filter { !$0.contains("3") }.sorted() == ["[1]", "[2]", "[4]"])
        #expect(scene.deadLetters().count == 1)
    }

    @Test func eventsWithOtherParametersHaveOtherCalls() {
        let (scene, bus, arn) = endpoint()
        bus.subscribe(arn, #"{"HttpParameters":{"QueryStringParameters":{"odd":"{% $string($events.Data % 2) %}"}}}"#)
        bus.publish(["1", "2", "5"])
        #expect(scene.requests.map { "\($0.target) \(Self.text($0))" } == ["/in?odd=1 [1,5]", "/in?odd=0 [2]"])
    }

    @Test func theArraysOfAGroupKeepItsOrder() {
        let (scene, bus, arn) = endpoint()
        bus.subscribe(arn, "{}", #"{"BatchConfiguration":{"MaxBatchSize":2}}"#, isOrdered: true)
        bus.publish(["1", "2", "3", "4", "5"], group: "g")
        #expect(scene.requests.map(Self.text) == ["[1,2]", "[3,4]", "[5]"])
    }

    @Test func aFailingGroupHoldsUpOnlyItself() {
        let (scene, bus, arn) = endpoint(failing: 500)
        bus.subscribe(arn, isOrdered: true)
        bus.publish(["3", "4"], group: "bad")
        bus.publish(["5"], group: "good")
        scene.scene.shard.advance(by: .seconds(300))
        #expect(scene.requests.map(Self.text).filter { !$0.contains("3") } == ["[5]"])
    }

    @Test func aTopicGetsTheParameters() throws {
        let scene = ServiceScene()
        let bus = SubscribedBus(scene.scene)
        let parameters =
            #"{"SnsParameters":{"Subject":"hi","MessageAttributes":{"a":{"DataType":"String","StringValue":"x"}}}}"#
        bus.subscribe(ServiceScene.arn("sns", "t.fifo"), parameters)
        bus.publish(["1"], group: "g")
        let fields = Set(try Self.text(#require(scene.requests.first)).split(separator: "&"))
        let expected: Set<Substring> = [
            "Message=1", "MessageGroupId=g", "Subject=hi", "MessageAttributes.entry.1.Name=a",
            "MessageAttributes.entry.1.Value.StringValue=x",
        ]
        #expect(fields.isSuperset(of: expected))
    }
}
