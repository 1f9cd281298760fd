import AWSWire
import Authorization
import EventModel
import IAM

/// The members of groups.
enum GroupOperations {
    static func all(_ store: IAMStore) -> [DeclaredOperation] {
        let group = IAMTarget(store, IAMIdentity.Kind.group)
        return [
            group.read("GetGroup", get),
            IAMTarget(store, IAMIdentity.Kind.user).read("ListGroupsForUser") { request, user throws(IAMError) in
                try list("Groups", user.groups, request)
            },
            edit("AddUserToGroup", of: group) { $0.insert($1) },
            edit("RemoveUserFromGroup", of: group) { $0.remove($1) },
        ]
    }

    private static func get(_ request: IAMRequest, _ group: IAMIdentity) throws(IAMError) -> JSONObject {
        var response = try list(
            "Users",
            request.store.referrers(.membership(groupID: group.id), in: request.account),
            request
        )
        response["Group"] = request.show(group)
        return response
    }

    private static func list(_ field: String, _ ids: Set<String>, _ request: IAMRequest) throws(IAMError) -> JSONObject
    {
        let identities = ids.compactMap { request.store.identity(id: $0, in: request.account) }
        return try request.page().output(field, identities, by: \.name) { request.show($0) }
    }

    private static func edit(
        _ name: String,
        of target: IAMTarget<IAMIdentity>,
        _ edit: @escaping (_ groups: inout Set<String>, _ id: String) -> Void
    ) -> DeclaredOperation {
        target.change(name) { request, group, change throws(IAMError) in
            var user = try request.identity(.user, named: request.name("UserName")).address.get()
            edit(&user.groups, group.id)
            try change.save(user)
        }
    }
}
