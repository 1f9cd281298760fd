/// What `busbar join` posts to the peer listener of a member.
///
/// The response has status 200 and a `JoinBundle`, or ``refusedStatus`` and the reason as text. After any other status, the caller
/// tries the next member.
package struct JoinRequest: JSONRecord, Sendable {
    package var token: String
    /// See `JoinInstaller.claim`.
    var claim: String
    /// The new node's peer address; nil for the caller's IP address with the leader's port.
    package var address: String?

    package init(token: String, claim: String, address: String? = nil) {
        self.token = token
        self.claim = claim
        self.address = address
    }

    package static let path: String = "/cell/v1/join"
    /// The leader responds here with status 200 once the caller has caught up and votes.
    package static let progressPath: String = "/cell/v1/join/progress"
    package static let refusedStatus: Int = 422
}
