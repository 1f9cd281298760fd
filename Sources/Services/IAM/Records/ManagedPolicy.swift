import Authorization
import EventModel
import ServiceKit

/// A managed policy with its versions. Its row is keyed by its lower-case name.
package struct ManagedPolicy: Sendable {
    package struct Version: Sendable {
        package let number: Int
        package let text: String
        package let created: Int

        package var id: String { "v\(number)" }
    }

    package enum Owner: Sendable {
        case tenant, aws, configuration
    }

    /// The ARN in the partition `aws`.
    package let arn: String
    package let id: String
    package let created: Int
    package var owner: Owner = .tenant
    package var description: String?
    package var tags: [Tag] = []
    /// The oldest first.
    package var versions: [Version] = []
    package var defaultVersion: Int = 1
    /// A number is never used again.
    var lastVersion: Int = 0

    package var name: String { Self.name(in: arn) }
    package var path: String { String(Substring(arn.utf8.drop { $0 != UInt8(ascii: "/") }.dropLast(name.utf8.count))) }
    package var text: String? { versions.first { $0.number == defaultVersion }?.text }

    package static func name(in arn: String) -> String {
        arn.utf8.split(separator: UInt8(ascii: "/")).last.map { String(Substring($0)) } ?? ""
    }

    @discardableResult
    package mutating func addVersion(_ text: String, at time: Int) -> Version {
        lastVersion += 1
        let version = Version(number: lastVersion, text: text, created: time)
        versions.append(version)
        return version
    }
}

extension ManagedPolicy {
    /// The path under which the boundaries of the configuration appear.
    static let configurationPath: String = "/busbar-configuration/"

    init(readOnly arn: String, text: String, owner: Owner) {
        self.init(arn: arn, id: UniqueID.derived(prefix: "ANPA", from: arn), created: 0, owner: owner)
        addVersion(text, at: 0)
    }

    init?(boundaryOf declared: PrincipalDeclaration, in account: AccountID) {
        guard let text = declared.permissionsBoundary else { return nil }
        let arn = "arn:aws:iam::\(account):policy\(Self.configurationPath)\(declared.kind.rawValue)/\(declared.name)"
        self.init(readOnly: arn, text: text, owner: .configuration)
    }
}

extension ManagedPolicy: IAMRecord, TaggedRecord {
    package static let kind: ResourceKey.Kind = .init("iam-policy")
    package static let restoration: Restoration = .staysLatestUnlessPurged
    package static let pluralName: String = "IAM policies"

    package init?(_ object: JSONObject) {
        guard let arn = object["arn"]?.string, let id = object["id"]?.string, let created = object["created"]?.integer,
            let chosen = object["default"]?.integer, let last = object["last"]?.integer
        else { return nil }
        self.init(
            arn: arn,
            id: id,
            created: created,
            description: object["description"]?.string,
            defaultVersion: chosen,
            lastVersion: last
        )
        for version in object["versions"]?.array?.map(\.object) ?? [] {
            guard let number = version?["number"]?.integer, let text = version?["text"]?.string,
                let time = version?["created"]?.integer
            else { return nil }
            versions.append(Version(number: number, text: text, created: time))
        }
        if text == nil { return nil }
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "arn": .string(arn), "id": .string(id), "created": .integer(created), "default": .integer(defaultVersion),
            "last": .integer(lastVersion),
        ]
        object["description"] = description.map(JSONValue.string)
        object["versions"] = .array(
            versions.map {
                .object(["number": .integer($0.number), "text": .string($0.text), "created": .integer($0.created)])
            }
        )
        return object
    }
}
