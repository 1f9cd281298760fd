import Authorization
import EventModel

/// The access key of a call, which may be deleted or deactivated while the call waits.
struct UsedAccessKey {
    let id: String
    weak var front: APIFront?
}

extension APICall {
    /// Why the credentials of the call no longer count; nil if they do. The policy engine refuses the sessions of a deleted role.
    var revocation: String? {
        guard let accessKey, accessKey.front?.key(accessKey.id)?.caller.account != caller.account else { return nil }
        return "The access key \(accessKey.id) has been deleted or deactivated."
    }
}

extension Request {
    /// Why a call that has waited may no longer do the operation's action on a resource as it is now; nil if it may.
    ///
    /// The cell of a caller of another cell follows that caller's credentials and state itself.
    package func refusalAfterWait(on resource: PolicyResource) -> String? {
        guard call.isFromAnotherCell || !isOutOfReach(call.caller.account) else {
            return "Account \(call.caller.account) is suspended, or has left this cell."
        }
        let policies: CallAuthorizer = access.forBackgroundStep
        return call.revocation ?? policies.refusal(of: policies.policies.actions[0].name, on: resource)
    }
}
