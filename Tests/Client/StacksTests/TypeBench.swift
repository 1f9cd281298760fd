import EventModel
import Foundation
import SansIO
import StackCalls
import StackResources
import StackTemplates
import TemplateTree
import Testing

/// One resource type on a node that has a bus, three queues and a connection.
struct TypeBench {
    let scene: StackScene
    let type: any ResourceType
    /// With which ``live(_:)`` reads. Without one, a type searches for its resource.
    var someIdentity: ResourceIdentity? = ResourceIdentity(reference: "")
    private let connection: String
    private let firstSite: ResourceSite

    init(_ type: String, scene: StackScene? = nil) throws {
        self.scene = try scene ?? StackScene()
        self.type = try #require(ResourceTypes.named("AWS::" + type))
        firstSite = self.scene.site()
        if scene == nil {
            try self.scene.call(.events, "CreateEventBus", #"{"Name":"bus"}"#)
            for name in ["q", "q2", "dlq"] { try self.scene.call(.sqs, "CreateQueue", #"{"QueueName":"\#(name)"}"#) }
            let input = """
                {"Name":"shared","AuthorizationType":"BASIC",
                 "AuthParameters":{"BasicAuthParameters":{"Username":"u","Password":"p"}}}
                """
            try self.scene.call(.events, "CreateConnection", input)
        }
        connection =
            try self.scene.call(.events, "DescribeConnection", #"{"Name":"shared"}"#)["ConnectionArn"]?.string ?? ""
    }

    /// Reads JSON with abbreviations. A string that begins with `!` is a secret, and `?` is unknown.
    static func value(_ text: String) throws -> StackValue {
        let names = [
            "$QUEUE": "arn:aws:sqs:us-east-1:111122223333", "$EVENTS": "arn:aws:events:us-east-1:111122223333",
            "$ROLE": "arn:aws:iam::111122223333:role/r", "$URL": "\(StackScene.endpoint)/111122223333",
        ]
        let expanded = names.reduce(text) { $0.replacingOccurrences(of: $1.key, with: $1.value) }
        return mapping(StackValue(try JSONValue(parsing: expanded))) { scalar in
            guard let text = scalar.json?.string else { return scalar }
            if text == "?" { return StackValue(line: 1, .unknown) }
            return text.hasPrefix("!")
                ? StackValue(line: 1, .scalar(.string(String(text.dropFirst()))), isSecret: true) : scalar
        }
    }

    /// What a record keeps.
    static func redacted(_ value: StackValue) -> JSONObject {
        mapping(value) { $0.isSecret ? StackValue(.null) : $0 }.json?.object ?? [:]
    }

    private static func mapping(_ value: StackValue, _ change: (StackValue) -> StackValue) -> StackValue {
        switch value.content {
        case .list(let list): StackValue(line: value.line, .list(list.map { mapping($0, change) }))
        case .mapping(let members):
            StackValue(line: value.line, .mapping(members.map { .init(key: $0.key, value: mapping($0.value, change)) }))
        default: change(value)
        }
    }

    /// A new process, which still has the code that ``prepared(_:)`` has packed.
    func site() -> ResourceSite {
        var site = firstSite
        let new = scene.site()
        (site.caller, site.clock) = (new.caller, new.clock)
        return site
    }

    func prepared(_ text: String) throws -> StackValue {
        let findings = type.schema.check(try Self.value(text.replacingOccurrences(of: "$CONNECTION", with: connection)))
        try TemplateErrors.throwIfAny(
            findings.errors + findings.unsupported.map { TemplateError(line: $0.line, $0.path) }
        )
        return try type.prepare(findings.properties, at: site())
    }

    func spec(_ text: String) throws -> ResourceSpec {
        ResourceSpec(owner: "stack/Id", properties: try #require(try prepared(text).json?.object))
    }

    func recorded(_ text: String) throws -> ResourceSpec {
        ResourceSpec(owner: "stack/Id", properties: Self.redacted(try prepared(text)))
    }

    func read(_ spec: ResourceSpec, _ identity: ResourceIdentity? = nil) throws -> LiveResource? {
        try type.read(spec, identity: identity, at: site())
    }

    func live(_ spec: ResourceSpec) throws -> LiveResource {
        try #require(try read(spec, someIdentity))
    }

    func drift(_ spec: ResourceSpec) throws -> [String] { type.drift(of: try live(spec), from: spec) }

    @discardableResult
    func create(_ spec: ResourceSpec) throws -> ResourceIdentity { try type.create(spec, at: site()) }

    func update(_ former: ResourceSpec, to spec: ResourceSpec, acceptsGaps: Bool = false) throws {
        var site = site()
        site.acceptsGaps = acceptsGaps
        _ = try type.update(try live(former), from: former, to: spec, at: site)
    }

    func delete(_ spec: ResourceSpec) throws { try type.delete(try live(spec), spec, at: site()) }

    @discardableResult
    func call(_ service: StackService, _ operation: String, _ input: String) throws -> JSONObject {
        try scene.call(service, operation, try Self.value(input).json?.object ?? [:])
    }

    /// The kind and the message of a failure; empty without one.
    func failure(of action: () throws -> Void) -> String {
        do { try action() } catch let error as CallFailure { return "\(error.kind): \(error)" } catch {
            return "\(error)"
        }
        return ""
    }
}
