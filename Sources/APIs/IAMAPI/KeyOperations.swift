import AWSWire
import Authorization
import EventModel
import IAM
import Router

/// Access keys, and the other credentials that clients look for before they delete a user or role. Nobody has any of those.
enum KeyOperations {
    static func all(_ store: IAMStore) -> [DeclaredOperation] {
        let user = IAMTarget(store, ["user"], find: IAMRequest.userOrCaller)
        return [
            user.create("CreateAccessKey", create), user.change("UpdateAccessKey", update),
            user.read("ListAccessKeys", list),
            user.change("DeleteAccessKey") { request, user, change throws(IAMError) in
                try change.delete(key(of: user, request, change))
            },
            IAMTarget(store, ["user"], find: findKey).read("GetAccessKeyLastUsed", lastUse),
            IAMTarget(store, IAMIdentity.Kind.user).change("DeleteLoginProfile") { _, user, _ throws(IAMError) in
                throw IAMError(.noSuchEntity, "Login Profile for User \(user.name) cannot be found.")
            },
            user.emptyList("SSHPublicKeys"), user.emptyList("MFADevices"), user.emptyList("ServiceSpecificCredentials"),
            user.emptyList("Certificates", of: "ListSigningCertificates"),
            IAMTarget(store).emptyList("VirtualMFADevices"),
            IAMTarget(store, IAMIdentity.Kind.role).emptyList("InstanceProfiles", of: "ListInstanceProfilesForRole"),
        ]
    }

    private static func owner(_ user: IAMIdentity?) throws(IAMError) -> IAMIdentity {
        guard let user else {
            throw IAMError(.unmodifiable, "Only the operator can change the keys of the root. Specify a UserName.")
        }
        return user
    }

    private static func key(of user: IAMIdentity?, _ request: IAMRequest, _ change: IAMTransaction) throws(IAMError)
        -> IAMAccessKey
    {
        let (user, id) = (try owner(user), try request.name("AccessKeyId"))
        try change.requireStored(user)
        guard let key = request.store.key(id, in: request.account), key.userID == user.id else {
            throw IAMError(.noSuchEntity, "The Access Key with id \(id) cannot be found.")
        }
        return key
    }

    private static func create(_ request: IAMRequest, _ user: IAMIdentity?, _ change: IAMTransaction) throws(IAMError)
        -> JSONObject?
    {
        let user = try owner(user)
        let (key, secret) = try change.createKey(for: user)
        var object = show(key.id, of: user, isActive: true, created: key.created)
        object["SecretAccessKey"] = .string(secret)
        return ["AccessKey": .object(object)]
    }

    private static func update(_ request: IAMRequest, _ user: IAMIdentity?, _ change: IAMTransaction) throws(IAMError) {
        var key = try key(of: user, request, change)
        let isActive =
            try request.read { $0.string("Status", required: true, oneOf: ["Active", "Inactive"]) } == "Active"
        guard key.status != .blocked else {
            if isActive { throw IAMError(.unmodifiable, "The operator has deactivated this key. Replace it.") }
            return
        }
        key.status = isActive ? .active : .inactive
        try change.save(key)
    }

    private static func list(_ request: IAMRequest, _ user: IAMIdentity?) throws(IAMError) -> JSONObject {
        let declared =
            user.map { $0.declaration?.accessKeyIDs ?? [] }
            ?? request.router.decider.directory.rootKeyIDs(of: request.account)
        let stored = user.map { request.store.keys(of: $0, in: request.account) } ?? []
        let keys =
            declared.map { show($0, of: user, isActive: true, created: 0) }
            + stored.map { show($0.id, of: user, isActive: $0.status == .active, created: $0.created) }
        return try request.page().output(
            "AccessKeyMetadata",
            keys,
            by: { $0["AccessKeyId"]?.string ?? "" },
            show: JSONValue.object
        )
    }

    private static func findKey(_ request: IAMRequest) throws(IAMError) -> Found<(key: IAMAccessKey, user: String)> {
        let (id, store) = (try request.name("AccessKeyId"), request.store)
        guard let key = store.key(id, in: request.account),
            let user = store.identity(id: key.userID, in: request.account)
        else {
            let text =
                "The Access Key with id \(id) cannot be found. Use is recorded only for keys from CreateAccessKey."
            return request.found(.failure(IAMError(.noSuchEntity, text)), as: "*")
        }
        return request.found(.success((key, user.name)), as: user.arn(in: request.account), tags: user.tags)
    }

    private static func lastUse(_ request: IAMRequest, _ found: (key: IAMAccessKey, user: String)) -> JSONObject {
        let use = request.store.lastUse(of: found.key)
        var object: JSONObject = [
            "ServiceName": .string(use?.service ?? "N/A"), "Region": .string(use?.region ?? "N/A"),
        ]
        object["LastUsedDate"] = use.map { .date($0.time) }
        return ["UserName": .string(found.user), "AccessKeyLastUsed": .object(object)]
    }

    private static func show(_ id: String, of user: IAMIdentity?, isActive: Bool, created: Int) -> JSONObject {
        var object: JSONObject = [
            "AccessKeyId": .string(id), "Status": isActive ? "Active" : "Inactive", "CreateDate": .date(created),
        ]
        object["UserName"] = user.map { .string($0.name) }
        return object
    }
}

extension IAMTarget {
    fileprivate func emptyList(_ field: String, of operation: String? = nil) -> DeclaredOperation {
        read(operation ?? "List\(field)") { _, _ in [field: .array([]), "IsTruncated": false] }
    }
}
