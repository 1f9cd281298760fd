import Assembly
import Authorization
import EventModel
import Explain
import NodeSettings
import NodeSupport
import Router
import SansIO
import Sessions

extension AccessQuestion {
    /// Finds the session that the principal names, and returns what an operator should know about it.
    ///
    /// Only the token has a session's policies and tags. It cannot sign anything without the secret access key.
    mutating func resolveSession(token: String?, in node: AssembledNode) throws -> [String] {
        var name = ARN(principal)
        name?.partition = "aws"
        let isNamed = { (role: String, session: String) in RoleSession.arn(of: role, name: session) == name?.description
        }
        guard let token else {
            guard name?.service == "sts", let account = name.flatMap({ AccountID($0.account) }) else { return [] }
            let role = name?.resource.split(separator: "/").dropFirst().first ?? ""
            roleARN = node.router.decider.role(named: String(role), of: account)?.arn
            return node.sessions.recentSessions(of: account).filter { isNamed($0.roleARN, $0.name) }.map {
                "a session of this name was assumed by \($0.assumedBy); its own policies and tags count only with --session-token"
            }
        }
        guard let credentials = node.sessions.verify(token, digest: OpenSSLDigest()) else {
            throw AdminRefusal("the session token is not valid in this cell, or its role has been deleted")
        }
        let (found, end) = (credentials.session, CivilTime(credentials.expiresAt).iso8601)
        guard isNamed(found.roleARN, found.name) else { throw AdminRefusal("the token is that of \(found.label)") }
        guard node.router.now < credentials.expiresAt else { throw AdminRefusal("\(found.label) expired at \(end)") }
        session = found
        return ["the session is \(found.label), valid until \(end)"]
    }
}
