import Checksums
import EventModel
import EventTransform
import Router

/// A resource that an edge should have.
package struct DesiredResource: Equatable, Sendable {
    /// In the order in which resources can be created.
    package enum Kind: String, CaseIterable, Sendable {
        case bus, queue, destination, rule, source
    }

    package var kind: Kind
    package var account: AccountID
    package var region: String
    package var name: String
    /// The input of CreateEventBus, CreateQueue, CreateDestination, PutRule (with the `Targets` of PutTargets) or CreateSource,
    /// name included, as on the wire: policies, patterns and queue attributes are strings. A bus may have `Policy`. Rules and
    /// sources always have `EventBusName`, which is a name. Only credentials refer to secrets: see `secretNames`.
    package var fields: JSONObject
    /// Where the resource begins in the template's file.
    package var line: Int

    package init(kind: Kind, account: AccountID, region: String, name: String, fields: JSONObject, line: Int) {
        (self.kind, self.account, self.region, self.name) = (kind, account, region, name)
        (self.fields, self.line) = (fields, line)
    }

    /// The name, preceded for a rule by that of its bus.
    package var path: String { kind == .rule ? "\(fields["EventBusName"]?.string ?? "default")/\(name)" : name }

    /// What tells this resource from all others of an edge.
    package var id: String { "\(kind.rawValue)/\(account)/\(region)/\(path)" }

    /// The ARNs of a rule's targets and of their dead-letter queues.
    var targetARNs: [String] {
        let targets: [JSONObject] = fields["Targets"]?.array?.compactMap(\.object) ?? []
        return (targets + targets.compactMap { $0["DeadLetterConfig"]?.object }).compactMap { $0["Arn"]?.string }
    }

    /// The NAME of each credential that is `${secret.NAME}`. It is safe as the name of a file.
    package var secretNames: [String] {
        ResourceShape.files.compactMap { fields[$0]?.string.flatMap(Placeholders.secretName) }
    }

    /// Follows the kind of a piece with a dialect, a payload format, a quoted name or unchanged CloudEvents. An edge that lacks
    /// these settings refuses such a template.
    private static let laterMark: String = "+"

    private var hasLaterSettings: Bool {
        let targets: [JSONObject] = (fields["Targets"]?.array ?? []).compactMap(\.object)
        return fields["Dialect"] != nil || fields["PayloadFormat"] != nil
            || InputPath.hasQuotedName(in: .object(fields)) || targets.contains(where: OriginalCloudEvents.areChosen)
    }

    package var json: JSONValue {
        let mark: String = hasLaterSettings ? Self.laterMark : ""
        return .object([
            "kind": .string(kind.rawValue + mark), "account": .string(account.description), "region": .string(region),
            "name": .string(name), "fields": .object(fields), "line": .integer(line),
        ])
    }

    package init?(json: JSONValue) {
        guard let object = json.object, let marked = object["kind"]?.string,
            let kind = Kind(rawValue: marked.hasSuffix(Self.laterMark) ? String(marked.dropLast()) : marked),
            let account = object["account"]?.string.flatMap({ AccountID($0) }), let region = object["region"]?.string,
            let name = object["name"]?.string, let fields = object["fields"]?.object, let line = object["line"]?.integer
        else { return nil }
        self.init(kind: kind, account: account, region: region, name: name, fields: fields, line: line)
    }
}

/// What a template says for one edge.
package struct EdgeState: Equatable, Sendable {
    /// Ordered by kind, and within a kind as in the template.
    package var resources: [DesiredResource]
    /// Keys of `uplink`. Empty if the template leaves the link as the edge's own file has it.
    package var link: JSONObject

    package init(resources: [DesiredResource] = [], link: JSONObject = [:]) {
        (self.resources, self.link) = (resources, link)
    }

    /// 16 hexadecimal digits that change with the content, but not with lines or with the order of fields and resources.
    /// They detect a difference, and authenticate nothing.
    package var digest: String {
        var content: JSONObject = ["link": .object(link)]
        content.members += resources.map { .init(key: $0.id, value: .object($0.fields)) }
        return String(MD5.hexDigest(of: JSONValue.object(content).withSortedKeys.bytes).prefix(16))
    }

    package var json: JSONValue { .object(["resources": .array(resources.map(\.json)), "link": .object(link)]) }

    /// Nil also if a resource is of a kind that this version does not know.
    package init?(json: JSONValue) {
        guard let listed = json.object?["resources"]?.array, let link = json.object?["link"]?.object else { return nil }
        self.init(resources: listed.compactMap(DesiredResource.init(json:)), link: link)
        guard resources.count == listed.count else { return nil }
    }
}

extension JSONValue {
    var withSortedKeys: JSONValue {
        switch self {
        case .array(let elements): return .array(elements.map(\.withSortedKeys))
        case .object(let object):
            let members = object.members.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
            return .object(JSONObject(members.map { .init(key: $0.key, value: $0.value.withSortedKeys) }))
        default: return self
        }
    }
}
