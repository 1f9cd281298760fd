/// An access key with which a command signs.
package struct ClientKey: Equatable, Sendable {
    package var id: String
    package var secret: String
    package var sessionToken: String?

    package init(id: String, secret: String, sessionToken: String? = nil) {
        (self.id, self.secret, self.sessionToken) = (id, secret, sessionToken)
    }
}

/// Where a command gets its access key.
package indirect enum CredentialSource: Equatable, Sendable {
    /// A role to assume.
    package struct Role: Equatable, Sendable {
        package var arn: String
        package var sessionName: String?
        package var externalID: String?
        package var seconds: Int?
    }

    case key(ClientKey)
    /// A program, with its arguments, that prints credentials.
    case process([String])
    /// `aws configure export-credentials`, which may call AWS.
    case awsCommand(program: String, profile: String?)
    case role(Role, source: CredentialSource)
    case webIdentity(Role, tokenFile: String)
}
