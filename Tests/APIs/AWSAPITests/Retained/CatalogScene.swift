import AWSWire
import EventModel
import SansIO
import Testing

/// The owner has a retained bus and the classic bus `b`, both named by their kind. JSON is written with single quotes.
struct CatalogScene {
    enum Kind: CaseIterable { case retained, classic }

    let scene: AccessScene
    private let log: String
    let other = AccessScene.id(.other)

    init(hasTwoCells: Bool = true) throws {
        scene = AccessScene(hasTwoCells: hasTwoCells)
        log =
            try scene.must("eventbridgev2:CreateEventBus", "'Name':'b','Description':'Orders'")["EventBusArn"]?.string
            ?? ""
        try scene.must("events:CreateEventBus", "'Name':'b'")
    }

    func arn(_ kind: Kind) -> String { kind == .retained ? log : scene.arn("events", "event-bus/b", of: .owner) }

    /// Lets the other account subscribe, and adds a statement for it with these fields.
    func share(_ kind: Kind, adding fields: String...) throws {
        let actions = kind == .retained ? "'events:CreateSubscriber'" : "['events:PutRule','events:PutTargets']"
        let resources =
            "['\(arn(kind))'\(kind == .retained ? "" : ",'\(scene.arn("events", "rule/b/*", of: .owner))'")]"
        let statements = (["'Effect':'Allow','Action':\(actions)"] + fields).enumerated().map {
            "{'Sid':'s\($0)','Principal':{'AWS':'\(other)'},'Resource':\(resources),\($1)}"
        }
        let policy = PlacementScene.quoted(statements.joined(separator: ","))
        if kind == .retained {
            try scene.must("eventbridgev2:PutResourcePolicy", "'ResourceArn':'\(log)','PolicyDocument':\(policy)")
        } else {
            try scene.must("events:PutPermission", "'EventBusName':'b','Policy':\(policy)")
        }
    }

    func publish(_ details: [String], as type: String = "order", to kind: Kind) throws {
        let size = kind == .retained ? 100 : 10
        for start in stride(from: 0, to: details.count, by: size) {
            let entries = details[start...].prefix(size).map {
                "{'Source':'hr','DetailType':'\(type)','Detail':\(PipeScene.quoted($0))"
                    + (kind == .retained ? "}" : ",'EventBusName':'b'}")
            }
            let list = "'Entries':[\(entries.joined(separator: ","))]"
            let result =
                kind == .retained
                ? try scene.must("eventbridgev2:PutEvents", "'EventBusArn':'\(log)',\(list)")
                : try scene.must("events:PutEvents", list)
            try #require(result["FailedEntryCount"] == 0)
        }
    }

    func describe(_ kind: Kind, _ fields: String = "", by party: AccessChain.Party = .other) throws -> JSONObject {
        try scene.must("inspect:DescribeCatalog", "'bus':'\(arn(kind))'\(fields)", by: party)
    }

    /// The response or the error of the other account.
    func text(_ operation: String, _ kind: Kind, _ fields: String = "") -> String {
        scene.text("inspect:\(operation)", "'bus':'\(arn(kind))'\(fields)", by: .init(party: .other, kind: .admin))
    }

    /// A subscriber or a rule, whose expression reads `reading` if that is given.
    func subscribe(
        _ name: String,
        _ pattern: String?,
        reading: String? = nil,
        on kind: Kind,
        by party: AccessChain.Party = .owner
    ) throws {
        try scene.createQueue("inbox", of: party)
        let (queue, expression) = (scene.arn("sqs", "inbox", of: party), reading.map { "'{% \($0) %}'" })
        guard kind == .retained else {
            let text = PipeScene.quoted(pattern ?? "{'source':[{'prefix':''}]}")
            try scene.must("events:PutRule", "'Name':'\(name)','EventBusName':'b','EventPattern':\(text)")
            let input = expression.map { ",'InputTransformer':{'InputTemplate':\($0)}" } ?? ""
            try scene.must(
                "events:PutTargets",
                "'Rule':'\(name)','EventBusName':'b','Targets':[{'Id':'t','Arn':'\(queue)'\(input)}]"
            )
            return
        }
        let filter =
            pattern.map { ",'FilterConfiguration':{'Filters':[{'Scope':'DATA','Pattern':\(PipeScene.quoted($0))}]}" }
            ?? ""
        let input =
            expression.map { ",'Transformer':{'Type':'JSONATA','JsonataConfiguration':{'Expression':\($0)}}" } ?? ""
        let ends = "'InvokeConfiguration':{'TargetArn':'\(queue)','RoleArn':'\(scene.role(of: party))'}"
        try scene.must(
            "eventbridgev2:CreateSubscriber",
            "'Name':'\(name)','EventBusArn':'\(log)',\(ends)\(filter)\(input)",
            by: party
        )
    }

    static func samples(_ details: String..., as type: String = "order") -> String {
        let events = details.map { PipeScene.quoted("{'source':'hr','detail-type':'\(type)','detail':\($0)}") }
        return ",'events':[\(events.joined(separator: ","))]"
    }

    /// The names of the subscribers that samples would break, each with its first field.
    func broken(_ kind: Kind, _ samples: String) throws -> [String] {
        try scene.must("inspect:TestEvents", "'bus':'\(arn(kind))'\(samples)").items("subscribers").map {
            let (name, field) = ($0["subscriber"]?.string?.split(separator: "/"), $0.items("fields").first?["field"])
            return "\(name?[kind == .retained ? 1 : 2] ?? "") \(field?.string ?? "")"
        }.sorted()
    }
}

extension JSONObject {
    func items(_ name: String) -> [JSONObject] { self[name]?.array?.compactMap(\.object) ?? [] }

    /// Of a type in the catalog: the path, the types and the presence of each field of the detail.
    var detailFields: [String] {
        items("fields").filter { $0["path"]?.string?.hasPrefix("detail.") == true }.map {
            let types = ($0["types"]?.array ?? []).compactMap(\.string).joined(separator: "|")
            return "\($0["path"]?.string?.dropFirst(7) ?? "") \(types) \($0["presence"]?.double ?? 0)"
        }.sorted()
    }
}
