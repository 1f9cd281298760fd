import AWSWire
import EventModel
import SansIO
import Testing

/// A retained bus that another account may read. JSON is written with single quotes.
struct GrantScene {
    typealias Party = AccessChain.Party

    let scene: AccessScene
    let bus: String

    init(hasTwoCells: Bool = true) throws {
        scene = AccessScene(hasTwoCells: hasTwoCells)
        bus = try #require(try scene.must("eventbridgev2:CreateEventBus", "'Name':'b'")["EventBusArn"]?.string)
        #expect(limit().contains("RevisionId"))
    }

    static func quoted(_ json: String) -> String { JSONValue.string(json.replacing("'", with: "\"")).text }
    static func hiding(_ names: String) -> String { "'StringLike':{'busbar:Member':[\(names)]}" }
    static func showing(_ names: String) -> String { "'StringNotLike':{'busbar:Member':[\(names)]}" }
    static func only(_ pattern: String) -> String { "'StringNotEquals':{'busbar:EventPattern':\(quoted(pattern))}" }

    /// Sets a policy with a Deny for everybody under each of these conditions. Returns the response as text.
    @discardableResult
    func limit(_ conditions: String..., effect: String = "Deny", allowedIf: String = "") -> String {
        let allow =
            "{'Effect':'Allow','Principal':{'AWS':'\(AccessScene.id(.other))'},'Action':['events:*','busbar:TailEvents'],"
            + "'Resource':'\(bus)'\(allowedIf.isEmpty ? "" : ",'Condition':{\(allowedIf)}")}"
        let denies = conditions.map {
            ",{'Effect':'\(effect)','Principal':'*','Action':'events:CreateSubscriber','Resource':'\(bus)','Condition':{\($0)}}"
        }
        let policy = PlacementScene.quoted(allow + denies.joined())
        return text("eventbridgev2:PutResourcePolicy", "'ResourceArn':'\(bus)','PolicyDocument':\(policy)", by: .owner)
    }

    func text(_ name: String, _ fields: String, by party: Party = .other) -> String {
        scene.text(name, fields, by: AccessScene.Reader(party: party, kind: .admin))
    }

    static func filter(_ pattern: String, scope: String = "DATA") -> String {
        ",'FilterConfiguration':{'Filters':[{'Scope':'\(scope)','Pattern':\(quoted(pattern))}]}"
    }

    /// Creates a subscriber that reads from the start into a queue of its name.
    @discardableResult
    func subscribe(_ name: String, _ fields: String = "", by party: Party = .other) throws -> String {
        try scene.createQueue(name, of: party)
        let ends = "'TargetArn':'\(scene.arn("sqs", name, of: party))','RoleArn':'\(scene.role(of: party))'"
        let start = "'StartingPosition':'POINT_IN_TIME','PointInTimeConfiguration':{'PointType':'HORIZON'}"
        let input = "'Name':'\(name)','EventBusArn':'\(bus)','InvokeConfiguration':{\(ends)},\(start)\(fields)"
        return try #require(try scene.must("eventbridgev2:CreateSubscriber", input, by: party)["SubscriberArn"]?.string)
    }

    /// Returns the ID of the last event.
    @discardableResult
    func put(_ detail: String, times: Int = 1, type: String = "order") throws -> String {
        let entry = "{'Source':'shop','DetailType':'\(type)','Detail':\(Self.quoted(detail))}"
        return try publish("PutEvents", repeatElement(entry, count: times).joined(separator: ","))
    }

    @discardableResult
    func putRaw(_ data: String, type: String = "application/json", system: String = "", more: String = "") throws
        -> String
    {
        let bytes = Base64.encode(Array(data.replacing("'", with: "\"").utf8))
        return try publish(
            "PutRawEvents",
            "{'Data':'\(bytes)','SystemMetadata':{'ContentType':'\(type)'\(system)}\(more)}"
        )
    }

    private func publish(_ operation: String, _ entries: String) throws -> String {
        let result = try scene.must("eventbridgev2:\(operation)", "'EventBusArn':'\(bus)','Entries':[\(entries)]")
        return try #require(result["Entries"]?.array?.last?.object?["EventId"]?.string, "\(result)")
    }

    /// Takes the messages of a queue.
    func received(_ queue: String, by party: Party = .other) throws -> [String] {
        scene.wait(2)
        let fields = "'QueueUrl':'\(queue)','MaxNumberOfMessages':10,'VisibilityTimeout':43200"
        let messages = try scene.must("sqs:ReceiveMessage", fields, by: party)["Messages"]?.array ?? []
        return messages.compactMap { $0.object?["Body"]?.string?.replacing("\"", with: "'") }
    }
}
