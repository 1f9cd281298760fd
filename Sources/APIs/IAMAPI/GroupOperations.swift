import EventModel
import IAM

/// The members of groups.
enum GroupOperations {
    static var all: [String: IAMOperation] {
        [
            "GetGroup": .read(get), "ListGroupsForUser": .read(listForUser), "AddUserToGroup": .change(edit),
            "RemoveUserFromGroup": .change(edit),
        ]
    }

    private static func get(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        let group = try request.identity(.group)
        var response = try list(
            "Users",
            request.store.referrers(.membership(groupID: group.id), in: request.account),
            request
        )
        response["Group"] = request.show(group)
        return response
    }

    private static func listForUser(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        try list("Groups", request.identity(.user).groups, request)
    }

    private static func list(_ field: String, _ ids: Set<String>, _ request: IAMRequest) throws(IAMError) -> JSONObject
    {
        let identities = ids.compactMap { request.store.identity(id: $0, in: request.account) }
        return try request.page().list(field, identities, by: \.name) { request.show($0) }
    }

    private static func edit(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        let (group, name) = (try request.identity(.group), try request.name("UserName"))
        guard var user = request.store.identity(.user, named: name, in: request.account) else {
            throw .missing("user", name)
        }
        if request.operation == "AddUserToGroup" { user.groups.insert(group.id) } else { user.groups.remove(group.id) }
        try change.save(user)
    }
}
