import Authorization

/// A service whose resources callers of other cells can use, as far as their policies allow.
package protocol CrossAccountService: APIService {
    /// The error for a caller that a policy refuses.
    var accessDenied: AWSErrorKind { get }

    /// What a call does to a resource of another account than the caller's. Nil for any other call, which never leaves its cell.
    func foreignAccess(of operation: String, _ call: APICall) -> ForeignAccess?
}

/// An action on a resource of another account.
package struct ForeignAccess {
    package let action: String
    package let resource: PolicyResource
    /// How long the operation itself may wait, for a message or a function.
    package let wait: Duration

    package init(action: String, resource: PolicyResource, wait: Duration) {
        self.action = action
        self.resource = resource
        self.wait = wait
    }
}
