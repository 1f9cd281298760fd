import AWSWire
import Authorization
import EventModel
import IAM
import Router

/// Access keys, and the other credentials that clients look for before they delete a user or role. Nobody has any of those.
enum KeyOperations {
    static var all: [String: IAMOperation] {
        var all: [String: IAMOperation] = [
            "CreateAccessKey": .create(create), "UpdateAccessKey": .change(update), "ListAccessKeys": .read(list),
            "GetAccessKeyLastUsed": .read(lastUse),
        ]
        all["DeleteAccessKey"] = .change { request, change throws(IAMError) in try change.delete(key(request, change)) }
        all["DeleteLoginProfile"] = .change { request, _ throws(IAMError) in
            throw IAMError(.noSuchEntity, "Login Profile for User \(try request.identity(.user).name) cannot be found.")
        }
        for field in ["SSHPublicKeys", "MFADevices", "Certificates", "ServiceSpecificCredentials"] {
            all[field == "Certificates" ? "ListSigningCertificates" : "List\(field)"] = emptyList(field) {
                request throws(IAMError) in _ = try request.userOrCaller()
            }
        }
        all["ListVirtualMFADevices"] = emptyList("VirtualMFADevices") { request throws(IAMError) in
            try request.authorize()
        }
        all["ListInstanceProfilesForRole"] = emptyList("InstanceProfiles") { request throws(IAMError) in
            _ = try request.identity(.role)
        }
        return all
    }

    private static func emptyList(_ field: String, authorize: @escaping (IAMRequest) throws(IAMError) -> Void)
        -> IAMOperation
    {
        .read { request throws(IAMError) in
            try authorize(request)
            return [field: .array([]), "IsTruncated": false]
        }
    }

    private static func owner(_ request: IAMRequest) throws(IAMError) -> IAMIdentity {
        guard let user = try request.userOrCaller() else {
            throw IAMError(.unmodifiable, "Only the operator can change the keys of the root. Specify a UserName.")
        }
        return user
    }

    private static func key(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) -> IAMAccessKey {
        let (user, id) = (try owner(request), try request.name("AccessKeyId"))
        try change.requireStored(user)
        guard let key = request.store.key(id, in: request.account), key.userID == user.id else {
            throw IAMError(.noSuchEntity, "The Access Key with id \(id) cannot be found.")
        }
        return key
    }

    private static func create(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) -> JSONObject? {
        let user = try owner(request)
        let (key, secret) = try change.createKey(for: user)
        var object = show(key.id, of: user, isActive: true, created: key.created)
        object["SecretAccessKey"] = .string(secret)
        return ["AccessKey": .object(object)]
    }

    private static func update(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        var key = try key(request, change)
        let isActive =
            try request.read { $0.string("Status", required: true, oneOf: ["Active", "Inactive"]) } == "Active"
        guard key.status != .blocked else {
            if isActive { throw IAMError(.unmodifiable, "The operator has deactivated this key. Replace it.") }
            return
        }
        key.status = isActive ? .active : .inactive
        try change.save(key)
    }

    private static func list(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        let user = try request.userOrCaller()
        let declared =
            user.map { $0.declaration?.accessKeyIDs ?? [] }
            ?? request.router.decider.directory.rootKeyIDs(of: request.account)
        let stored = user.map { request.store.keys(of: $0, in: request.account) } ?? []
        let keys =
            declared.map { show($0, of: user, isActive: true, created: 0) }
            + stored.map { show($0.id, of: user, isActive: $0.status == .active, created: $0.created) }
        return try request.page().list(
            "AccessKeyMetadata",
            keys,
            by: { $0["AccessKeyId"]?.string ?? "" },
            show: JSONValue.object
        )
    }

    private static func lastUse(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        let (id, store) = (try request.name("AccessKeyId"), request.store)
        guard let key = store.key(id, in: request.account),
            let user = store.identity(id: key.userID, in: request.account)
        else {
            try request.authorize()
            throw IAMError(
                .noSuchEntity,
                "The Access Key with id \(id) cannot be found. Use is recorded only for keys from CreateAccessKey."
            )
        }
        try request.authorize(on: user.arn(in: request.account), tags: user.tags)
        let use = store.lastUse(of: key)
        var object: JSONObject = [
            "ServiceName": .string(use?.service ?? "N/A"), "Region": .string(use?.region ?? "N/A"),
        ]
        object["LastUsedDate"] = use.map { .date($0.time) }
        return ["UserName": .string(user.name), "AccessKeyLastUsed": .object(object)]
    }

    private static func show(_ id: String, of user: IAMIdentity?, isActive: Bool, created: Int) -> JSONObject {
        var object: JSONObject = [
            "AccessKeyId": .string(id), "Status": isActive ? "Active" : "Inactive", "CreateDate": .date(created),
        ]
        object["UserName"] = user.map { .string($0.name) }
        return object
    }
}
