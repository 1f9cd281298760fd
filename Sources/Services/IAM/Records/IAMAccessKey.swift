import EventModel
import ServiceKit

/// An access key of a user. Its row is keyed by its id, which encodes the account.
package struct IAMAccessKey: Sendable {
    package enum Status: String, Sendable {
        case active, inactive
        /// Deactivated by the operator. The tenant can delete the key, but cannot activate it.
        case blocked
    }

    package struct Use: Sendable {
        package let time: Int
        package let service: String
        package let region: String
    }

    package let id: String
    package let userID: String
    package let created: Int
    let sealedSecret: String
    package var status: Status = .active
    var lastUse: Use?
}

extension IAMAccessKey: IAMRecord {
    package static let kind: ResourceKey.Kind = .init("iam-key")
    package static let restoration: Restoration = .staysLatest
    package static let pluralName: String = "IAM access keys"
    package static let sealedFields: [String] = ["secret"]

    package init?(_ object: JSONObject) {
        guard let id = object["id"]?.string, let user = object["user"]?.string,
            let created = object["created"]?.integer,
            let secret = object["secret"]?.string, let status = object["status"]?.string.flatMap(Status.init)
        else { return nil }
        self.init(id: id, userID: user, created: created, sealedSecret: secret, status: status)
        if let time = object["used"]?.integer, let service = object["service"]?.string,
            let region = object["region"]?.string
        {
            lastUse = Use(time: time, service: service, region: region)
        }
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "id": .string(id), "user": .string(userID), "created": .integer(created), "secret": .string(sealedSecret),
            "status": .string(status.rawValue),
        ]
        guard let lastUse else { return object }
        object["used"] = .integer(lastUse.time)
        object["service"] = .string(lastUse.service)
        object["region"] = .string(lastUse.region)
        return object
    }
}
