import Authorization
import EventModel
import SigV4

/// The service that issues temporary credentials.
package protocol SessionAuthority: AnyObject {
    /// The front that serves it, which it must not keep alive.
    var front: APIFront? { get set }
    /// The key of a session, which may have expired; nil if the token is not genuine, or not that of this id.
    func key(_ id: String, token: String) -> AccessKeys.Key?
    /// The account of a session that was used lately. Other ids count for nothing, because anyone can make one up.
    func account(claimedBy id: String) -> AccountID?
}

extension APIFront {
    /// The key that a signature names.
    func key(of signed: SignedRequest) -> AccessKeys.Key? {
        signed.sessionToken.flatMap { sessions?.key(signed.accessKeyID, token: $0) } ?? key(signed.accessKeyID)
    }
}

extension Caller {
    /// A session that STS has issued.
    package init(_ session: RoleSession, partition: String = "aws") {
        let role = "arn:\(partition)\(session.roleARN.dropFirst("arn:".count).drop { $0 != ":" })"
        let arn = RoleSession.arn(of: role, name: session.name)
        self.init(account: session.account, arn: arn, userID: "\(session.roleID):\(session.name)")
        subject = partition == "aws" ? session.subject : .session(role: role, session)
    }
}
