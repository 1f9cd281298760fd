import Assembly
import EventModel
import MemoryPorts
import RetainedBuses
import Router
import SansIO
import Subscribers

/// A retained bus of a ``RouterScene``, for the tests of its subscribers' targets.
struct SubscribedBus {
    let scene: RouterScene
    let arn: RetainedBusARN

    init(_ scene: RouterScene, _ name: String = "log", of account: AccountID = RouterScene.a) {
        let record = scene.parts.retainedBuses.newBus(named: name, of: account, region: "us-east-1")
        scene.parts.retainedBuses.create(record) { _ in }
        scene.shard.advance(by: .seconds(1))
        (self.scene, arn) = (scene, record.arn)
    }

    static func json(_ text: String) -> JSONObject {
        guard let object = (try? JSONValue(parsing: text))?.object else { preconditionFailure("\(text) is no object") }
        return object
    }

    func subscriber(_ name: String = "s") -> SubscriberARN {
        SubscriberARN(region: arn.region, account: arn.account, name: name, id: String(repeating: "a", count: 25))
    }

    /// `parameters` are further members of `InvokeConfiguration`, and `more` those beside it.
    func configuration(_ target: String, _ parameters: String = "{}", _ more: String = "{}") -> JSONObject {
        var invocation = Self.json(parameters)
        invocation["TargetArn"] = .string(target)
        invocation["RoleArn"] = .string("arn:aws:iam::\(arn.account):role/deliver")
        var configuration = Self.json(more)
        configuration["InvokeConfiguration"] = .object(invocation)
        return configuration
    }

    /// Why a subscriber would be refused; empty if it would not.
    func refusal(_ target: String, _ parameters: String = "{}", _ more: String = "{}") -> String {
        do throws(TargetFault) {
            let configuration = configuration(target, parameters, more)
            try SubscriberTarget.check(subscriber(), bus: arn, configuration: configuration, router: scene.router)
            return ""
        } catch {
            switch error {
            case .invalid(let text), .unsupported(let text): return text
            }
        }
    }

    /// Creates a subscriber that starts at the oldest event.
    func subscribe(
        _ target: String,
        _ parameters: String = "{}",
        _ more: String = "{}",
        name: String = "s",
        isOrdered: Bool = false
    ) {
        let text = refusal(target, parameters, more)
        precondition(text.isEmpty, text)
        let root = "arn:aws:iam::\(arn.account):root"
        var record = SubscriberRecord(
            arn: subscriber(name),
            bus: arn,
            author: Subscription(account: arn.account, principal: root, session: "", organization: nil),
            configuration: configuration(target, parameters, more),
            createdAt: scene.router.clock.wall
        )
        (record.isOrdered, record.start) = (isOrdered, .horizon)
        scene.parts.subscribers.create(record) { _ in }
        scene.shard.advance(by: .seconds(1))
    }

    func rewind() {
        scene.parts.subscribers.rewind(subscriber(), to: .horizon) { _ in }
        scene.shard.advance(by: .seconds(2))
    }

    /// Publishes raw events in one call.
    func publish(_ data: [String], type: String = "application/json", group: String? = nil, metadata: JSONObject = [:])
    {
        let entries = data.map { text in
            var entry = PublishedEntry(data: Array(text.utf8)[...], contentType: type)
            (entry.group, entry.metadata) = (group, metadata)
            return entry
        }
        scene.parts.retainedBuses.publish(entries, to: arn, by: arn.account, contentBased: false) { _ in }
        scene.shard.advance(by: .seconds(1))
    }

    /// The number of events that the bus has taken.
    var count: Int { Int(scene.parts.retainedBuses.log(of: arn)?.head.next ?? 1) - 1 }
}
